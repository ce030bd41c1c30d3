// Checks the arguments of windows in event time, and converts between times and the numbers of windows. It also has the
// helpers of window nodes that need not be compiled for each type of element.
#include "penstock/detail/time/grid.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "runtime/time/calendar.hpp"

namespace penstock::detail {
namespace {

std::int64_t saturated(WideNanos value) {
  return static_cast<std::int64_t>(std::clamp<WideNanos>(value, INT64_MIN, INT64_MAX));
}

// Limits the number of a window so that adding 1 cannot overflow.
std::int64_t window_number(WideNanos window) { return std::min(saturated(window), INT64_MAX - 1); }

// Returns time / step, rounded down also for negative times.
std::int64_t steps_in(WideNanos time, std::int64_t step) {
  return window_number(time / step - (time % step < 0 ? 1 : 0));
}

}  // namespace

Grid::Grid(const char* its_kind, Interval its_size, Interval its_step, const EventWindowOptions& its_options)
    : kind(its_kind), size(its_size), step(its_step), options(its_options) {
  const std::string call = std::string(kind) + "(): ";
  size.positive(call + "the size");
  step.positive(call + "the step");
  options.allowed_lateness.not_negative(call + "allowed_lateness");
  options.max_windows.at_least(1, call + "max_windows");
  if (options.early_every) options.early_every->positive(call + "early_every");
  calendar_ = CalendarGrid::if_needed(call, size, step, options);
  // An element is in up to size / step windows, rounded up.
  if (static_cast<std::size_t>((size.count() - 1) / step.count()) >= options.max_windows)
    throw Error(call + "each element would be in more than max_windows windows. Use a larger step");
}

Grid::Grid(const char* its_kind, NodeBase& upstream, Interval its_size, Interval its_step,
           const EventWindowOptions& its_options)
    : Grid(its_kind, its_size, its_step, its_options) {
  if (calendar_) {
    calendar_->check_resolution(kind, upstream);
    require_times(kind, upstream, {{"allowed_lateness", options.allowed_lateness}});
    return;
  }
  // Watermarks advance in steps of the resolution of event_time(), so these durations must be multiples of it.
  require_times(kind, upstream,
                {{"the size", size},
                 {"the step", step},
                 {"allowed_lateness", options.allowed_lateness},
                 {"offset", options.offset}});
}

Grid::Numbers Grid::windows_at(EventNanos time) const {
  if (calendar_) [[unlikely]]
    return {window_number(calendar_->first_window_at(time)), window_number(calendar_->last_window_at(time))};
  const WideNanos since = WideNanos{time} - options.offset.count();
  return {steps_in(since - size.count() + step.count(), step.count()), steps_in(since, step.count())};
}

Grid::Grid(const Grid& other) = default;
Grid& Grid::operator=(const Grid& other) = default;
Grid::~Grid() = default;

Grid::Slice Grid::slice_at(EventNanos time) const {
  // Unsorted elements each need this function, so the usual tumbling windows avoid the division of wide integers.
  // Within these limits nothing overflows, and the quotient of doubles is wrong by at most one.
  constexpr std::int64_t kFar = std::int64_t{1} << 62;
  const std::int64_t length = step.count();
  const std::int64_t offset = options.offset.count();
  if (is_regular() && length >= 1'000'000 && length < kFar / 8 && time > -kFar && time < kFar && offset > -kFar / 8 &&
      offset < kFar / 8) {
    auto window = static_cast<std::int64_t>(static_cast<double>(time - offset) / static_cast<double>(length)) + 1;
    while (window * length + offset > time) --window;
    return {{window, window}, window * length + offset, (window + 1) * length + offset};
  }
  const Numbers windows = windows_at(time);
  // The set of windows changes wherever one starts or ends. So the slice lies between the nearest such bounds around
  // `time`.
  const EventNanos from = std::max(start(windows.last), end(std::max(windows.first, INT64_MIN + 1) - 1));
  const EventNanos to = std::min(start(windows.last + 1), end(windows.first));
  // The numbers of very short windows saturate at the ends of the range of times.
  return from <= time && time < to ? Slice{windows, from, to} : Slice{windows, time, time_plus(time, 1)};
}

EventNanos Grid::next_early(EventNanos watermark) const {
  if (!options.early_every) return kEndOfTime;
  const std::int64_t every = options.early_every->count();
  return saturated((WideNanos{steps_in(watermark, every)} + 1) * every);
}

EventNanos Grid::next_due(EventNanos watermark) const {
  return std::min(end(windows_at(watermark).first), next_early(watermark));
}

EventNanos Grid::start(std::int64_t window) const {
  if (calendar_) [[unlikely]]
    return saturated(calendar_->start(window));
  return saturated(WideNanos{window} * step.count() + options.offset.count());
}
EventNanos Grid::end(std::int64_t window) const {
  if (calendar_) [[unlikely]]
    return saturated(calendar_->end(window));
  return saturated(WideNanos{window} * step.count() + options.offset.count() + size.count());
}

void Grid::saves(SavedState& saved) const {
  if (calendar_) return calendar_->saves(saved);
  saved.setting("size in ns", size.count());
  saved.setting("step in ns", step.count());
  saved.setting("offset in ns", options.offset.count());
}

std::vector<std::size_t> order_of_times(const std::vector<EventNanos>& times) {
  if (std::is_sorted(times.begin(), times.end())) return {};
  std::vector<std::pair<EventNanos, std::size_t>> sorted;
  sorted.reserve(times.size());
  for (const EventNanos time : times) sorted.emplace_back(time, sorted.size());
  std::sort(sorted.begin(), sorted.end());
  std::vector<std::size_t> order;
  order.reserve(sorted.size());
  for (const auto& [time, index] : sorted) order.push_back(index);
  return order;
}

WindowList window_list(std::size_t size) { return WindowList(size); }
WindowList take_windows(WindowList& list) { return std::exchange(list, {}); }
void append_window(WindowList& list, void* window) { list.push_back(window); }
void erase_window(WindowList& list, void* window) { std::erase(list, window); }

struct FailedWindows::Failure {
  std::exception_ptr error;
  Stamp stamp;
};

FailedWindows::FailedWindows() = default;
FailedWindows::~FailedWindows() = default;

void FailedWindows::add(const Token& window, const Token& slice, EventNanos time) {
  all_.push_back({std::current_exception(), Stamp(Token::join(window, slice), time)});
}

void FailedWindows::give_up(NodeBase& node, Delivery& delivery) {
  for (auto& [error, stamp] : all_) {
    const WithStamp own(delivery, std::move(stamp));
    // The error belongs to a window, so the dashboard must not count it as the failure of an input element.
    note_rowless_error(node);
    node.give_up(error, {}, delivery);
  }
}

void refuse_other_bounds(const NodeBase& node) {
  throw Unavailable("a worker has computed other bounds for the windows of '" + node.name() +
                    "'. Install the same time zones (tzdata) on all machines");
}

Gap::Gap(NodeBase& upstream, Interval gap, const SessionOptions& its_options)
    : length(gap.positive("session(): the gap").count()), options(its_options) {
  options.allowed_lateness.not_negative("session(): allowed_lateness");
  options.max_windows.at_least(1, "session(): max_windows");
  require_times("session", upstream, {{"allowed_lateness", options.allowed_lateness}});
}

}  // namespace penstock::detail
