#include "scheduler/core/deadlines.hpp"

#include <algorithm>

#include <penstock/detail/check.hpp>

namespace penstock::scheduler {

Deadlines::Key Deadlines::add(TimePoint when, Deadline deadline) {
  const Key key{when - postponed_, ++added_};
  deadlines_.emplace(key, deadline);
  return key;
}

void Deadlines::cancel(const Key& key) { PENSTOCK_CHECK(deadlines_.erase(key) == 1); }

void Deadlines::postpone(Duration time) {
  postponed_ += time;
  const auto heartbeat = std::ranges::find_if(
      deadlines_, [](const auto& each) { return std::holds_alternative<HeartbeatDue>(each.second); });
  if (heartbeat == deadlines_.end()) return;
  auto node = deadlines_.extract(heartbeat);
  node.key().first -= time;
  deadlines_.insert(std::move(node));
}

std::optional<TimePoint> Deadlines::next() const {
  if (deadlines_.empty()) return std::nullopt;
  return deadlines_.begin()->first.first + postponed_;
}

std::optional<Deadline> Deadlines::take_due(TimePoint now) {
  if (deadlines_.empty() || deadlines_.begin()->first.first + postponed_ > now) return std::nullopt;
  const Deadline due = deadlines_.begin()->second;
  deadlines_.erase(deadlines_.begin());
  return due;
}

}  // namespace penstock::scheduler
