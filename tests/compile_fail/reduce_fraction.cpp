// expect: `initial` is an integer that would cut off fractions or bits of the results
#include <penstock/penstock.hpp>

int main() {
  penstock::Client().transform_reduce(std::views::iota(0, 9), 0, std::plus<>(), [](int x) { return x / 2.0; });
}
