// expect warning: returns a floating-point state, but the state is an integer
#include <penstock/penstock.hpp>

void sums(const penstock::DistributedStream<double>& stream) {
  stream.accumulate([](double sum, double x) { return sum + x; }, 0);
}
