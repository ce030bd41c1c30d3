// expect: the nodes for event time need #include <penstock/event_time.hpp>
#include <penstock/runtime.hpp>

int main() { penstock::Stream<int>().tumbling(std::chrono::seconds(1)); }
