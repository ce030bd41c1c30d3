// Estimates whether the elements and states of a node cost more to send than its function takes. Not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

namespace penstock::client {

class TravelCost {
 public:
  using Duration = std::chrono::nanoseconds;

  // Both return true if the travel since the last verdict is noticeable, and took longer than the function.
  // This one is for a task of accumulate() or keyed_accumulate().
  bool add_task(std::uint64_t elements, std::uint64_t result_bytes, Duration run) {
    return add(Duration(500 * elements + 3 * result_bytes), run, std::chrono::milliseconds{50});
  }
  // For a round of keyed_process(). The workers took `coding` to decode and encode large states, and so does the
  // client.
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
