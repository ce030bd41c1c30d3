// expect: a pointer means nothing in another process
#include <penstock/task.hpp>

int main() {
  std::string out;
  penstock::encode(std::weak_ptr<int>(), out);
}
