// Runs a request to a storage beside the thread that needs its result. BlockingThreads cannot serve here: these calls
// must be stopped when their result is no longer wanted, and tasks on workers have no loop to which they could report.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <stop_token>
#include <thread>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/mutex.hpp"

namespace penstock::detail {

// Work of another thread or process, for which a source can wait without blocking its loop.
class Awaited {
 public:
  virtual ~Awaited() = default;

  virtual bool is_ready() const = 0;
  // Calls `then` once, on any thread. A later call may drop the earlier function.
  virtual void when_ready(absl::AnyInvocable<void()> then) = 0;
};

// Calls one function on a thread of its own. The destructor requests a stop and waits for the function, so declare the
// object after the members that the function uses. It is thread-safe.
class BackgroundCall final : public Awaited {
 public:
  explicit BackgroundCall(absl::AnyInvocable<void(const std::stop_token&)> work);
  ~BackgroundCall() override;
  BackgroundCall(const BackgroundCall&) = delete;
  BackgroundCall& operator=(const BackgroundCall&) = delete;

  bool is_ready() const override { return is_ready_; }
  void when_ready(absl::AnyInvocable<void()> then) override;
  // Returns this call while it runs, and null afterwards.
  BackgroundCall* pending() { return is_ready() ? nullptr : this; }

  // Blocks until the function has ended. Throws FileError if the waiting thread is stopped: see StopScope.
  void wait();
  bool wait_for(std::chrono::nanoseconds longest);
  // Calls wait(), and then throws the exception of the function, if there is one.
  void get();

 private:
  void finish(std::exception_ptr error);

  Mutex mutex_;
  std::condition_variable changed_;
  absl::AnyInvocable<void()> then_ PENSTOCK_GUARDED_BY(mutex_);
  std::exception_ptr error_;  // This is set before is_ready_.
  std::atomic<bool> is_ready_{false};
  std::jthread thread_;
};

// While it exists, this token ends the waits of its thread for background calls. So a stop reaches a wait within the
// code of a library such as Arrow. The thread of each BackgroundCall has such a scope.
class StopScope {
 public:
  explicit StopScope(std::stop_token stop);
  ~StopScope();
  StopScope(const StopScope&) = delete;
  StopScope& operator=(const StopScope&) = delete;

 private:
  const std::stop_token stop_;
  const std::stop_token* const outer_;
};

}  // namespace penstock::detail
