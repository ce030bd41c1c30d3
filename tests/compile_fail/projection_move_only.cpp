// expect: must be copyable
#include <penstock/runtime.hpp>

int main() {
  penstock::Stream<int>().window(2).first([](int x) { return std::make_unique<int>(x); });
}
