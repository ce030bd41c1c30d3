// Lets a source emit many elements in a row without suspending its coroutine, and still share its loop.
#pragma once

#include <chrono>

#include "penstock/loop.hpp"

namespace penstock::detail {

// The time for which a source emits before it lets the loop run other work. Yielding costs a system call, and each
// file sink needs a few more for its waiting lines. Together they take as long as dozens of short elements.
class SourceTurn {
 public:
  explicit SourceTurn(const Loop& loop) : loop_(&loop), end_(loop.now() + kLength) {}
  bool is_over() const { return loop_->has_virtual_time() || loop_->now() >= end_; }

 private:
  static constexpr Duration kLength = std::chrono::microseconds{500};

  const Loop* loop_;
  TimePoint end_;
};

}  // namespace penstock::detail
