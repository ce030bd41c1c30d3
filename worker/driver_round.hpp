// The critical section of the worker's Driver. Only the sources of that class include this file.
#pragma once

#include <chrono>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "worker/driver.hpp"

namespace penstock::worker {

// Holds the driver's lock while it passes events to the core. At its end, it releases the lock, wakes the threads that have
// got tasks, and sends what is ready.
class PENSTOCK_SCOPED_LOCK Driver::Round {
 public:
  explicit Round(Driver& driver) PENSTOCK_ACQUIRES(driver.mutex_) : driver_(driver), lock_(driver.mutex_) {}
  Round(const Round&) = delete;
  Round& operator=(const Round&) = delete;
  ~Round() PENSTOCK_RELEASES() {
    claim();
    if (lock_.native().owns_lock()) lock_.unlock();
    after();
  }

  void handle(Event&& event) {
    driver_.mutex_.assume_held();
    driver_.core_.handle(std::move(event), std::chrono::steady_clock::now(), driver_.actions_);
    for (Action& action : driver_.actions_) {
      std::visit([this](auto& specific) PENSTOCK_REQUIRES(driver_.mutex_) { driver_.apply(*this, specific); }, action);
    }
    driver_.actions_.clear();
    driver_.follow_core();
  }

  void wake(Slot& slot) { to_wake_.push_back(&slot); }

  // Unlocks the mutex to wake threads and send messages, if there is anything to do.
  // The analysis cannot follow a lock that is a member.
  void settle() PENSTOCK_NOT_ANALYSED {
    claim();
    if (!outbox_ && to_wake_.empty()) return;
    lock_.unlock();
    after();
    lock_.lock();
  }

  // Destroys the plan after the mutex is released. It may own a large value.
  void drop(std::shared_ptr<const RunnablePlan> plan) { dropped_.push_back(std::move(plan)); }

  // Calls the function with the mutex unlocked.
  template <class Function>
  void without_lock(Function function) PENSTOCK_NOT_ANALYSED {
    lock_.unlock();
    function();
    lock_.lock();
  }

  // Does not send yet, so that more outcomes can join.
  void hold() { holding_ = true; }

  detail::UniqueLock& lock() { return lock_; }

 private:
  void claim() PENSTOCK_REQUIRES(driver_.mutex_) {
    if (holding_) return;
    const bool due = !driver_.outbound_.empty() || (driver_.left_ && !driver_.hand_over_end_);
    if (!due || driver_.writing_ || !driver_.outbox_) return;
    driver_.writing_ = true;
    outbox_ = driver_.outbox_;
  }

  void after() {
    for (Slot* slot : to_wake_) slot->wake.notify_one();
    to_wake_.clear();
    if (outbox_) std::exchange(outbox_, nullptr)->pump();
  }

  Driver& driver_;
  std::vector<std::shared_ptr<const RunnablePlan>> dropped_;
  detail::UniqueLock lock_;
  std::vector<Slot*> to_wake_;  // allocates nothing if no thread has to be woken
  std::shared_ptr<Outbox> outbox_;
  bool holding_ = false;
};

}  // namespace penstock::worker
