#include "runtime/connectors/kafka/tracked_offsets.hpp"

namespace penstock::kafka {

void TrackedOffsets::begin(std::size_t limit, std::shared_ptr<EventFd> room) {
  const detail::MutexLock lock(mutex_);
  tracker_.restart(limit);
  undelivered_.reset();
  room_ = std::move(room);
}

bool TrackedOffsets::has_room() {
  const detail::MutexLock lock(mutex_);
  full_ = !tracker_.has_room();
  return !full_ && !undelivered_;
}

void TrackedOffsets::hold(const OffsetTracker::Position* first, std::size_t count) {
  const detail::MutexLock lock(mutex_);
  ++tokens_;
  for (std::size_t i = 0; i < count; ++i) tracker_.emitted(first[i]);
}

std::size_t TrackedOffsets::unreleased() {
  const detail::MutexLock lock(mutex_);
  return tokens_;
}

std::optional<Commit> TrackedOffsets::undelivered() {
  const detail::MutexLock lock(mutex_);
  return undelivered_;
}

void TrackedOffsets::release(const OffsetTracker::Position* first, std::size_t count, bool done) {
  const detail::MutexLock lock(mutex_);
  --tokens_;
  if (!done) {
    for (std::size_t i = 0; i < count && !undelivered_; ++i) undelivered_ = tracker_.offset_of(first[i]);
    for (std::size_t i = 0; i < count; ++i) tracker_.failed(first[i]);
    return room_->notify();
  }
  for (std::size_t i = 0; i < count; ++i) tracker_.done(first[i]);
  if (!full_ || !tracker_.has_room()) return;
  full_ = false;
  room_->notify();
}

}  // namespace penstock::kafka
