// future.hpp declares Stream.
#include <penstock/future.hpp>

int main() {
  const penstock::Stream<int> numbers;
  int sum = 0;
  numbers.sink([&](int x) { sum += x; });
  numbers.emit(7);
  return sum == 7 ? 0 : 1;
}
