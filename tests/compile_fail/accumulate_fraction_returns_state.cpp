// expect warning: returns a floating-point state, but the state is an integer
#include <penstock/runtime.hpp>

int main() {
  penstock::Stream<double>().accumulate([](double sum, double x) { return std::pair(sum + x, x); }, 0,
                                        penstock::returns_state);
}
