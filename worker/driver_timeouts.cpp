// The part of the driver that starts and pauses the timeouts of tasks.
#include <chrono>
#include <string>

#include "worker/driver.hpp"

namespace penstock::worker {

void Driver::watch_time(Slot& slot, Duration timeout) {
  if (slot.job.plan->timeout == Duration{0}) return;
  slot.due = std::chrono::steady_clock::now() + timeout;
  if (slot.due >= next_check_) return;
  next_check_ = slot.due;
  if (outbox_) outbox_->look_at_the_time();
}

void Driver::begins(std::uint32_t thread) {
  const detail::MutexLock lock(mutex_);
  watch_time(slots_[thread], slots_[thread].job.plan->timeout);
}

void Driver::begins_setup(std::uint32_t thread, const std::string& what) {
  const detail::MutexLock lock(mutex_);
  Slot& slot = slots_[thread];
  if (slot.timed_out) return;
  slot.setup = what;
  slot.time_left = slot.due - std::chrono::steady_clock::now();
  watch_time(slot, setup_timeout(*slot.job.plan));
}

void Driver::ends_setup(std::uint32_t thread) {
  const detail::MutexLock lock(mutex_);
  Slot& slot = slots_[thread];
  if (slot.timed_out) return;
  slot.setup.clear();
  watch_time(slot, slot.time_left);
}

}  // namespace penstock::worker
