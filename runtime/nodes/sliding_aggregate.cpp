#include "penstock/detail/nodes/sliding_aggregate.hpp"

#include <string>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/log.hpp"

namespace penstock::detail {

template class Fifo<TimePoint>;

void WindowBounds::warn_of_limit(const NodeBase& node) const {
  if (std::exchange(has_warned, true)) return;
  log(LogLevel::kWarning, "stream",
      "'" + node.name() + "' has reached limit = " + std::to_string(elements) +
          ", so its results lack the oldest elements of the interval. Raise limit, or shorten the interval");
}

void WindowBounds::saves(SavedState& saved) const {
  declare_no_key(saved);
  saved.setting(interval ? "limit" : "n", static_cast<std::int64_t>(elements));
  saved.added_setting("interval in ns", interval.value_or(Duration()).count());
}

void save_times(SavedState& saved, Fifo<TimePoint>& times) {
  const std::size_t count = saved.count(times.size());
  for (std::size_t i = 0; i < count; ++i) {
    TimePoint time = saved.is_loading() ? TimePoint() : times[i];
    saved.time(time);
    if (saved.is_loading()) times.push(time);
  }
}

}  // namespace penstock::detail
