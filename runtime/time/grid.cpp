#include "penstock/detail/time/grid.hpp"

#include <algorithm>
#include <string>

namespace penstock::detail {
namespace {

__extension__ using WideNanos = __int128;

std::int64_t saturated(WideNanos value) {
  return static_cast<std::int64_t>(std::clamp<WideNanos>(value, INT64_MIN, INT64_MAX));
}

// Leaves room to count one further.
std::int64_t steps_in(WideNanos time, std::int64_t step) {
  return std::min(saturated(time / step - (time % step < 0 ? 1 : 0)), INT64_MAX - 1);
}

}  // namespace

Grid::Grid(const char* its_kind, NodeBase& upstream, Interval size, Interval step,
           const EventWindowOptions& its_options)
    : kind(its_kind),
      options(its_options),
      size_(size.positive(std::string(kind) + "(): the size").count()),
      step_(step.positive(std::string(kind) + "(): the step").count()) {
  const std::string call = std::string(kind) + "(): ";
  options.allowed_lateness.not_negative(call + "allowed_lateness");
  options.max_windows.at_least(1, call + "max_windows");
  if (static_cast<std::size_t>((size_ - 1) / step_) >= options.max_windows)
    throw Error(call + "each element would be in more than max_windows windows. Use a larger step");
  require_times(kind, upstream,
                {{"the size", size},
                 {"the step", step},
                 {"allowed_lateness", options.allowed_lateness},
                 {"offset", options.offset}});
}

Grid::Numbers Grid::windows_at(EventNanos time) const {
  const WideNanos since = WideNanos{time} - options.offset.count();
  return {steps_in(since - size_ + step_, step_), steps_in(since, step_)};
}

EventNanos Grid::start(std::int64_t window) const {
  return saturated(WideNanos{window} * step_ + options.offset.count());
}
EventNanos Grid::end(std::int64_t window) const {
  return saturated(WideNanos{window} * step_ + options.offset.count() + size_);
}

void Grid::saves(SavedState& saved) const {
  saved.setting("size in ns", size_);
  saved.setting("step in ns", step_);
  saved.setting("offset in ns", options.offset.count());
}

Gap::Gap(NodeBase& upstream, Interval gap, const SessionOptions& its_options)
    : length(gap.positive("session(): the gap").count()), options(its_options) {
  options.allowed_lateness.not_negative("session(): allowed_lateness");
  options.max_windows.at_least(1, "session(): max_windows");
  require_times("session", upstream, {{"allowed_lateness", options.allowed_lateness}});
}

}  // namespace penstock::detail
