// expect only: ElementItselfOrALambda
#include <penstock/runtime.hpp>

#include <cmath>

int main() { penstock::Stream<double>().window(10).mean(std::sqrt); }
