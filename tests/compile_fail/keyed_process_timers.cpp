// expect: keyed_process() with timers needs the type of its output
#include <penstock/penstock.hpp>
// This line keeps the precompiled header first.
#include <penstock/event_time.hpp>

int main() {
  penstock::Stream<int>().keyed_process(
      std::identity(), 0, [](int&, int, auto&) {}, [](int&, auto&) {});
}
