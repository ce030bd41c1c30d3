// The offsets of a consumer, shared by its loop and the threads on which tokens are released.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/kafka/event_fd.hpp"
#include "runtime/connectors/kafka/offset_tracker.hpp"

namespace penstock::kafka {

// Thread-safe. Tokens can outlive the consumer.
class TrackedOffsets {
 public:
  TrackedOffsets(std::size_t limit, std::shared_ptr<EventFd> room) : tracker_(limit), room_(std::move(room)) {}

  // Returns whether another element can be added. If not, `room` is notified when it can.
  bool has_room();
  void done(const OffsetTracker::Position* first, std::size_t count);

  template <class F>
  auto with(F function) {
    const detail::MutexLock lock(mutex_);
    return function(tracker_);
  }

 private:
  detail::Mutex mutex_;
  OffsetTracker tracker_ PENSTOCK_GUARDED_BY(mutex_);
  bool full_ PENSTOCK_GUARDED_BY(mutex_) = false;  // whether `room` must be notified
  const std::shared_ptr<EventFd> room_;
};

}  // namespace penstock::kafka
