#include "penstock/detail/time/key_timers.hpp"

#include "penstock/detail/time/timed_node.hpp"

#include <algorithm>

namespace penstock::detail {

void KeyTimers::set(Own& own, EventNanos time, EventNanos now) {
  if (time <= now)
    throw Error("wake_at(): the time " + text_of_time(time) + " must be after context.time(), which is " +
                text_of_time(now));
  if (own.timers.contains(time)) return;
  if (all_.size() >= limit_) refuse_more(node_, "timers", "max_timers", limit_);
  own.timers.emplace(time, all_.emplace_hint(all_.end(), std::pair(time, ++last_number_), &own));
}

void KeyTimers::saves(SavedState& saved, Own& own) {
  const std::size_t count = saved.count(own.timers.size());
  auto next = own.timers.begin();
  for (std::size_t i = 0; i < count; ++i) {
    auto timer = saved.is_loading() ? std::pair<EventNanos, std::uint64_t>() : next++->second->first;
    saved.numbers(timer.first, timer.second);
    if (!saved.is_loading()) continue;
    if (own.timers.contains(timer.first) || all_.contains(timer)) throw Error("the saved state has a timer twice");
    own.timers.emplace(timer.first, all_.emplace(timer, &own).first);
    last_number_ = std::max(last_number_, timer.second);
  }
}

void KeyTimers::cancel(Own& own) {
  for (const auto& [time, entry] : own.timers) all_.erase(entry);
  own.timers.clear();
}

std::optional<KeyTimers::Timer> KeyTimers::take_until(EventNanos time) {
  if (all_.empty() || all_.begin()->first.first > time) return std::nullopt;
  const Timer first{all_.begin()->first.first, all_.begin()->second};
  first.own->timers.erase(first.time);
  all_.erase(all_.begin());
  return first;
}

}  // namespace penstock::detail
