// expect: takes the element or an extra argument as a non-const reference
#include <penstock/task.hpp>

int main() {
  penstock::detail::map_stage<int>([](int x, std::vector<int>& out) { out.push_back(x); }, std::vector<int>());
}
