// expect warning: returns a floating-point state, but the state is an integer
#include <penstock/runtime.hpp>

int main() {
  penstock::Stream<int>().accumulate([](int last, int x) { return 0.9 * last + x; });
}
