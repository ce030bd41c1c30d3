// The timers of a client. A *reminder* is a function that must run at a given time, for example to send a run that has
// not filled up. User functions can block an event loop, so the thread of the link to the scheduler calls the reminders
// instead. The Driver owns this queue, and TaskPort::remind() adds to it.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "client/core/types.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock::client {

// A queue of reminders, ordered by time. They are called without the lock. Each stream and each plan has at
// most one reminder, which bounds the queue. Thread-safe.
class Reminders {
 public:
  using Reminder = absl::AnyInvocable<void(TimePoint)>;

  void add(TimePoint at, Reminder reminder) {
    const detail::MutexLock lock(mutex_);
    waiting_.emplace(at, std::move(reminder));
  }

  // Calls and removes the reminders that are due. Returns whether there was any.
  bool call_due(TimePoint now) {
    std::vector<Reminder> due;
    {
      const detail::MutexLock lock(mutex_);
      while (!waiting_.empty() && waiting_.begin()->first <= now)
        due.push_back(std::move(waiting_.extract(waiting_.begin()).mapped()));
    }
    for (Reminder& reminder : due) reminder(now);
    return !due.empty();
  }

  TimePoint next() const {
    const detail::MutexLock lock(mutex_);
    return waiting_.empty() ? TimePoint::max() : waiting_.begin()->first;
  }

 private:
  mutable detail::Mutex mutex_;
  std::multimap<TimePoint, Reminder> waiting_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::client
