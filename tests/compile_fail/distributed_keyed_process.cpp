// expect: joins in event time, look_up() and keyed_process() run in this process
#include <penstock/penstock.hpp>
// This line keeps the precompiled header first.
#include <penstock/event_time.hpp>

int main() {
  penstock::Stream<int>().scatter().keyed_process<int>([](int n) { return n; }, 0, [](int&, int, auto&) {},
                                                       [](int&, auto&) {});
}
