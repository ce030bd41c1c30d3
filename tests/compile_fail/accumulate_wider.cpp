// expect warning: returns a wider integer than the state, which would overflow
#include <penstock/runtime.hpp>

#include <cstdint>

int main() {
  penstock::Stream<std::uint64_t>().accumulate([](auto sum, std::uint64_t x) { return sum + x; }, 0u);
}
