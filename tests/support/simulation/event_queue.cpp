#include "tests/support/simulation/event_queue.hpp"

#include <utility>

namespace penstock::simulation {

void EventQueue::after(Duration delay, LifePtr life, Callback callback) {
  events_.emplace((now_ + delay).time_since_epoch().count(), Event{std::move(life), std::move(callback)});
}

bool EventQueue::run_next() {
  if (events_.empty()) return false;
  auto next = events_.extract(events_.begin());
  now_ = TimePoint(TimePoint::duration(next.key()));
  const auto& [life, callback] = next.mapped();
  if (life && !life->alive) return true;
  if (life && life->frozen_until > now_) {
    next.key() = life->frozen_until.time_since_epoch().count();
    events_.insert(std::move(next));
    return true;
  }
  callback();
  return true;
}

}  // namespace penstock::simulation
