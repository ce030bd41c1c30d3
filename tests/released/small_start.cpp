// accumulate() takes a start value of a smaller type than its function returns. The compiler warns of it.
#include <penstock/runtime.hpp>

int main() {
  const penstock::Stream<std::uint64_t> numbers;
  const auto sums = numbers.accumulate([](auto sum, std::uint64_t x) { return sum + x; }, 0U).sink_to_vector();
  numbers.emit(3);
  numbers.emit(4);
  return sums.values() == std::vector{3U, 7U} ? 0 : 1;
}
