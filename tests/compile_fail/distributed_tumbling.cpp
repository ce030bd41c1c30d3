// expect: the nodes for event time run in this process
#include <penstock/penstock.hpp>
// This line keeps the precompiled header first.
#include <penstock/event_time.hpp>

int main() { penstock::Stream<int>().scatter().tumbling(std::chrono::seconds(1)).count(); }
