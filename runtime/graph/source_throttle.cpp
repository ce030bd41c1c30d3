// Pauses a source on behalf of a join or an exchange, by holding the delivery of the source's latest element.
#include "penstock/detail/graph/source_throttle.hpp"

#include <utility>

namespace penstock::detail {

void SourceThrottle::set_table(std::shared_ptr<const TableVersion> table) {
  const MutexLock lock(mutex_);
  table_.swap(table);
}

std::shared_ptr<const TableVersion> SourceThrottle::table() {
  const MutexLock lock(mutex_);
  return table_;
}

// The next functions declare `released` before the lock, so that it is destroyed after the mutex is free. Releasing a
// delivery wakes the source.

void SourceThrottle::set_run(Run run) {
  Delivery released;
  const MutexLock lock(mutex_);
  // A source that starts again after a failure may have missed input, so it must catch up again.
  if (run_ == Run::kFailed && run == Run::kRunning) has_caught_up_ = false;
  run_ = run;
  if (run != Run::kRunning) released = std::move(held_);
}

void SourceThrottle::resume() {
  Delivery released;
  const MutexLock lock(mutex_);
  if (--pauses_ == 0) released = std::move(held_);
}

void SourceThrottle::hold(Delivery& delivery) {
  Delivery released;
  const MutexLock lock(mutex_);
  if (is_paused() && run_ == Run::kRunning) released = std::exchange(held_, delivery.hold());
}

}  // namespace penstock::detail
