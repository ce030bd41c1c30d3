// expect warning: returns a floating-point state, but the state is an integer
#include <penstock/runtime.hpp>

int main() { penstock::Stream<double>().keyed_accumulate(std::identity(), std::plus<>(), 0); }
