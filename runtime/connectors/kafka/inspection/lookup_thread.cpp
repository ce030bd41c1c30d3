// Runs blocking requests to Kafka's brokers on a thread of their own, which other threads can wake or stop.
#include "runtime/connectors/kafka/inspection/lookup_thread.hpp"

#include <utility>

namespace penstock::kafka {

LookupThread::~LookupThread() {
  stop(Duration::zero());
  if (thread_.joinable()) thread_.join();
}

void LookupThread::start(std::function<void()> function) {
  thread_ = std::thread([this, function = std::move(function)] {
    function();
    const detail::MutexLock lock(mutex_);
    has_ended_ = true;
    changed_.notify_all();
  });
}

bool LookupThread::stop(Duration patience) {
  detail::UniqueLock lock(mutex_);
  is_stopping_ = true;
  changed_.notify_all();
  return changed_.wait_for(lock.native(), patience, [this]() PENSTOCK_REQUIRES(mutex_) { return has_ended_; });
}

void LookupThread::wake() {
  const detail::MutexLock lock(mutex_);
  is_woken_ = true;
  changed_.notify_all();
}

bool LookupThread::pause(Duration time) {
  detail::UniqueLock lock(mutex_);
  changed_.wait_for(lock.native(), time, [this]() PENSTOCK_REQUIRES(mutex_) { return is_stopping_ || is_woken_; });
  is_woken_ = false;
  return !is_stopping_;
}

bool LookupThread::is_stopping() {
  const detail::MutexLock lock(mutex_);
  return is_stopping_;
}

}  // namespace penstock::kafka
