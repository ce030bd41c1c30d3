// expect: event_time() needs a function or a member that gives a time point
#include <penstock/runtime.hpp>
// This line keeps the precompiled header first.
#include <penstock/event_time.hpp>

int main() {
  penstock::Stream<int>().event_time([](int x) { return x; });
}
