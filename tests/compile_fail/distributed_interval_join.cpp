// expect: joins in event time run in this process
#include <penstock/penstock.hpp>
// This line keeps the precompiled header first.
#include <penstock/event_time.hpp>

int main() {
  const auto numbers = penstock::Stream<int>().scatter();
  numbers.interval_join(numbers, std::chrono::seconds(0), std::chrono::seconds(1));
}
