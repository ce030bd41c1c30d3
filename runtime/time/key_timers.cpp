#include "penstock/detail/time/key_timers.hpp"

#include "penstock/detail/time/timed_node.hpp"

namespace penstock::detail {

void KeyTimers::set(Own& own, EventNanos time, EventNanos now) {
  if (time <= now)
    throw Error("wake_at(): the time " + text_of_time(time) + " must be after context.time(), which is " +
                text_of_time(now));
  if (own.timers.contains(time)) return;
  if (all_.size() >= limit_) refuse_more(node_, "timers", "max_timers", limit_);
  own.timers.emplace(time, all_.emplace_hint(all_.end(), time, &own));
}

void KeyTimers::cancel(Own& own) {
  for (const auto& [time, entry] : own.timers) all_.erase(entry);
  own.timers.clear();
}

std::optional<KeyTimers::Timer> KeyTimers::take_until(EventNanos time) {
  if (all_.empty() || all_.begin()->first > time) return std::nullopt;
  const Timer first{all_.begin()->first, all_.begin()->second};
  first.own->timers.erase(first.time);
  all_.erase(all_.begin());
  return first;
}

}  // namespace penstock::detail
