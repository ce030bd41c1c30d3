// Completion handlers that a loop must destroy when it ends: those of emits, drains and sources.
#pragma once

#include <list>
#include <memory>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "penstock/loop.hpp"

namespace penstock {

// Thread-safe.
class Loop::Waits : public std::enable_shared_from_this<Waits> {
 public:
  Done add(Done done) {
    {
      const detail::MutexLock lock(mutex_);
      if (!ended_) {
        const auto position = waiting_.insert(waiting_.end(), std::move(done));
        return Call(shared_from_this(), position);
      }
    }
    return [](std::exception_ptr) {};  // destroyed without the lock, because its destructor may call this object
  }

  void end() {
    std::list<Done> dropped;  // destroyed without the lock
    const detail::MutexLock lock(mutex_);
    ended_ = true;
    dropped.swap(waiting_);
  }

  bool ended() const {
    const detail::MutexLock lock(mutex_);
    return ended_;
  }

 private:
  // A function that calls the stored handler, and removes it when it is destroyed.
  class Call {
   public:
    Call(std::shared_ptr<Waits> waits, std::list<Done>::iterator position)
        : waits_(std::move(waits)), position_(position) {}
    Call(Call&& other) noexcept : waits_(std::move(other.waits_)), position_(other.position_) {}
    Call& operator=(Call&&) = delete;
    ~Call() {
      if (waits_) waits_->take(position_);
    }
    void operator()(std::exception_ptr error) {
      if (Done done = std::exchange(waits_, nullptr)->take(position_)) done(std::move(error));
    }

   private:
    std::shared_ptr<Waits> waits_;
    std::list<Done>::iterator position_;
  };

  // Returns nothing if the loop has ended.
  Done take(std::list<Done>::iterator position) {
    const detail::MutexLock lock(mutex_);
    if (ended_) return nullptr;
    Done done = std::move(*position);
    waiting_.erase(position);
    return done;
  }

  mutable detail::Mutex mutex_;
  bool ended_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::list<Done> waiting_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock
