// task.hpp declares decode(), and so do the headers that include it, such as penstock.hpp.
#include <penstock/task.hpp>

int main() {
  std::string bytes;
  penstock::encode(1.5, bytes);
  double copy = 0;
  return penstock::decode(bytes, copy).ok() && copy == 1.5 ? 0 : 1;
}
