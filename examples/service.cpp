// A service that prints the lines of a growing file in batches, and continues where it ended when it is started again.
//
//   example_service orders.log orders.db
//
// After Ctrl-C or SIGTERM, the incomplete batch continues in the next run. After a crash, the service prints the batches of
// the last second again. docs/operate/services.md explains the parts.
#include <chrono>
#include <iostream>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <string>
#include <vector>

using namespace std::chrono_literals;

void print(const std::vector<std::string>& batch) {
  for (const auto& line : batch) std::cout << line << ' ';
  std::cout << std::endl;
}

int main(int argc, char** argv) try {
  if (argc != 3) {
    std::cerr << "usage: example_service FILE STATE_FILE\n";
    return 2;
  }
  const auto lines = penstock::from_textfile(argv[1], {.tail = true}).named("lines");
  lines.partition(3, {.timeout = 1min}).named("batches").sink(print);
  lines.persist(argv[2], {.every = 1s});
  return penstock::run(lines);
} catch (const penstock::Error& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
