// Tests that the last handle of a graph waits for a user function.
#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <thread>

#include "penstock/detail/graph/waiter.hpp"
#include "tests/support/deadline.hpp"

namespace penstock::testing {

// A callback calls run(), which blocks until expect_awaited_by() lets it return. Declare it before the handles.
class SlowCall {
 public:
  SlowCall() { detail::patience.for_end = kDeadline; }
  ~SlowCall() { detail::patience.for_end = usual_patience_; }
  SlowCall(const SlowCall&) = delete;
  SlowCall& operator=(const SlowCall&) = delete;

  void run() {
    EXPECT_FALSE(is_dropped_) << "a call has begun after the last handle";
    if (!has_begun_.exchange(true)) begun_.set_value();
    may_return_.wait();
    EXPECT_FALSE(is_dropped_) << "a call has outlasted the last handle";
  }
  bool begins() const { return beginning_.wait_for(kDeadline) == std::future_status::ready; }

  // Calls `drop` on another thread, and expects that it returns only after the callback.
  template <class Drop>
  void expect_awaited_by(Drop drop) {
    const std::future<void> dropped = std::async(std::launch::async, [&] {
      drop();
      is_dropped_ = true;
    });
    EXPECT_TRUE(begins());
    EXPECT_EQ(dropped.wait_for(std::chrono::milliseconds{50}), std::future_status::timeout);
    release();
  }
  void release() { released_.set_value(); }

 private:
  const std::chrono::milliseconds usual_patience_ = detail::patience.for_end;
  std::promise<void> begun_;
  std::promise<void> released_;
  const std::future<void> beginning_ = begun_.get_future();
  const std::shared_future<void> may_return_ = released_.get_future();
  std::atomic<bool> has_begun_{false};
  std::atomic<bool> is_dropped_{false};
};

}  // namespace penstock::testing
