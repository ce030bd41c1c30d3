// Stores the event-time timers of keyed_process(): it sets, cancels and saves them, and hands out those that are due.
#include "penstock/detail/time/key_timers.hpp"

#include "penstock/detail/time/timed_node.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"

#include <algorithm>

namespace penstock::detail {
namespace {

bool has_timer(KeyTimers::Own& own, EventNanos time) {
  const auto* const next = own.timers.find([time](const KeyTimers::Timer& timer) { return timer.time < time; });
  return next != nullptr && next->time == time;
}

}  // namespace

void check_timed_keys(NodeBase& upstream, const KeyedProcessOptions& options) {
  require_times("keyed_process", upstream);
  if (options.expire_after)
    throw Error("keyed_process(): expire_after is not possible with timers. Call context.forget() in a timer");
}

void TimerKeeper::set(Own& own, EventNanos time, EventNanos now) {
  if (time <= now)
    throw Error("wake_at(): the time " + text_of_time(time) + " must be after context.time(), which is " +
                text_of_time(now));
  if (!has_timer(own, time)) set_new(own, time);
}

void KeyTimers::set_new(Own& own, EventNanos time) {
  if (all_.size() >= limit_) refuse_more(node_, "timers", "max_timers", limit_);
  add({time, ++last_number_, &own});
}

// Adds the timer to both sequences, or to neither if memory runs out.
void KeyTimers::add(const Timer& timer) {
  all_.insert(timer);
  try {
    timer.own->timers.insert(timer);
  } catch (...) {
    all_.erase(timer);
    throw;
  }
}

void KeyTimers::saves(SavedState& saved, Own& own) {
  std::size_t count = saved.count(own.timers.size());
  if (!saved.is_loading()) return own.timers.each([&](Timer timer) { saved.numbers(timer.time, timer.number); });
  for (; count > 0; --count) {
    Timer timer{0, 0, &own};
    saved.numbers(timer.time, timer.number);
    if (is_merging(saved)) timer.number = ++last_number_;  // Each former shard has its own numbers.
    // Refuse a damaged state, in which a key has a time twice, or two timers have the same time and number.
    const Timer* const next = all_.find([&](const Timer& other) { return other < timer; });
    if (has_timer(own, timer.time) || (next != nullptr && !(timer < *next)))
      throw Error("the saved state has a timer twice");
    add(timer);
    last_number_ = std::max(last_number_, timer.number);
  }
}

void KeyTimers::cancel(Own& own) {
  own.timers.each([this](const Timer& timer) { all_.erase(timer); });
  own.timers.clear();
}

std::optional<KeyTimers::Timer> KeyTimers::take_until(EventNanos time) {
  if (all_.empty() || all_.front().time > time) return std::nullopt;
  const Timer first = all_.front();
  first.own->timers.pop_front();
  all_.pop_front();
  return first;
}

}  // namespace penstock::detail
