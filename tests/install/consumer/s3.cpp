// Reads an object. The program names nothing of penstock::s3, so this shows that linking is enough.
#include <iostream>
#include <penstock/runtime.hpp>
#include <penstock/s3.hpp>
#include <string>

int main() try {
  const auto lines = penstock::from_textfile("s3://bucket/lines.txt");
  lines.sink([](const std::string& line) { std::cout << line; });
  return penstock::run(lines);
} catch (const penstock::Error& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
