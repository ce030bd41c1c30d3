// The offsets of a consumer, shared by its loop and the threads on which tokens are released.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/kafka/event_fd.hpp"
#include "runtime/connectors/kafka/offset_tracker.hpp"

namespace penstock::kafka {

// Thread-safe. It can outlive the consumer, as the tokens in a window do.
class TrackedOffsets {
 public:
  // Each run of the source calls it first.
  void begin(std::size_t limit, std::shared_ptr<EventFd> room);

  // Returns whether another element can be added. If not, `room` is notified when it can.
  bool has_room();

  // Each token of elements calls these two, when it is made and when it is released. If its elements are not done,
  // they are never committed, and `room` is notified.
  void hold(const OffsetTracker::Position* first, std::size_t count);
  void release(const OffsetTracker::Position* first, std::size_t count, bool done);
  std::size_t unreleased();
  // The first element that was released without being done.
  std::optional<Commit> undelivered();

  template <class F>
  auto with(F function) {
    const detail::MutexLock lock(mutex_);
    return function(tracker_);
  }

 private:
  detail::Mutex mutex_;
  OffsetTracker tracker_ PENSTOCK_GUARDED_BY(mutex_){0};
  bool full_ PENSTOCK_GUARDED_BY(mutex_) = false;  // whether `room` must be notified
  std::size_t tokens_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  std::optional<Commit> undelivered_ PENSTOCK_GUARDED_BY(mutex_);
  std::shared_ptr<EventFd> room_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::kafka
