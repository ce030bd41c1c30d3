// expect warning: returns a floating-point state, but the state is an integer
#include <penstock/runtime.hpp>

int main() {
  penstock::Stream<double>().accumulate([](double sum, double x) { return sum + x; }, 0).sink([](int) {});
}
