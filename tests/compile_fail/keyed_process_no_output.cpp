// expect: the function of keyed_process(...) must return its output
#include <penstock/penstock.hpp>

int main() {
  penstock::Stream<int>().keyed_process(std::identity(), 0, [](int& sum, int n) { sum += n; });
}
