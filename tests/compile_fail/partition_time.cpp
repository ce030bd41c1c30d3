// expect only: partition() takes the timeout as an option: partition(n, {.timeout = 10ms})
#include <penstock/runtime.hpp>

#include <chrono>

int main() { penstock::Stream<int>().partition(3, std::chrono::milliseconds(10)); }
