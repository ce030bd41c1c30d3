// expect only: OverloadedFunctionNeedsALambda
#include <penstock/runtime.hpp>

#include <cmath>

int main() {
  penstock::Stream<double>().map(std::sqrt).sink([](double) {});
}
