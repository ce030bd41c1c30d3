// A program may compile the sources of Asio itself, although Penstock has them too.
#include <asio/impl/src.hpp>
#include <penstock/runtime.hpp>

int main() {
  asio::io_context io;
  const penstock::Stream<int> numbers(io);
  int sum = 0;
  numbers.sink([&](int x) { sum += x; });
  numbers.async_emit(7, asio::detached);
  io.run();
  return sum == 7 ? 0 : 1;
}
