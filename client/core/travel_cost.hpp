// Finds out when a node with state would be faster without workers. accumulate(), keyed_accumulate() and
// keyed_process() send states and elements to workers and back. For a cheap function, such as a counter, this *travel*
// takes longer than the function. The nodes report their tasks here, and warn the user in that case.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

namespace penstock::client {

// Adds up the estimated travel time and the measured run time of one node. Whenever the travel time has become
// noticeable, it compares the two sums and resets them. The factors below are estimates in nanoseconds, for each
// element, call or byte. It is not thread-safe.
class TravelCost {
 public:
  using Duration = std::chrono::nanoseconds;

  // Adds a task of accumulate() or keyed_accumulate(), whose function has run for the time `run`. Returns true if this
  // leads to a comparison, and the travel has taken longer.
  bool add_task(std::uint64_t elements, std::uint64_t result_bytes, Duration run) {
    return add(Duration(500 * elements + 3 * result_bytes), run, std::chrono::milliseconds{50});
  }
  // Does the same for a round of keyed_process(), which is a group of tasks. The workers took the time `coding` to
  // decode and encode large states. It counts twice, because the client does the same work.
  bool add_round(std::int64_t calls, std::int64_t state_bytes, Duration coding, Duration run) {
    return add(Duration(200 * calls + state_bytes) + 2 * coding, run, std::chrono::milliseconds{200});
  }

 private:
  bool add(Duration travel, Duration run, Duration noticeable) {
    travel_ += travel;
    run_ += run;
    return travel_ >= noticeable && std::exchange(travel_, {}) > std::exchange(run_, {});
  }

  Duration travel_{};
  Duration run_{};
};

}  // namespace penstock::client
