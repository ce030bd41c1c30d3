// Tells whether the first process of a client needs help. If tasks are so brief that their messages cost more than they do, a
// second process only divides them among more messages.
#pragma once

#include <chrono>
#include <cstdint>

#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// The tasks that one process has finished since a point in time.
class ProcessLoad {
 public:
  // A verdict needs this much time. The start of a further process takes about as long.
  static constexpr std::chrono::milliseconds kPeriod{20};
  static constexpr std::chrono::microseconds kBriefTask{500};

  explicit ProcessLoad(TimePoint since = {}) : since_(since) {}

  void add(Duration run) {
    ++tasks_;
    run_ += run;
  }

  bool is_known(TimePoint now) const { return now - since_ >= kPeriod; }
  // Returns whether the process has finished brief tasks, and has spent less than half of its time in them.
  bool is_light(TimePoint now) const { return run_ < tasks_ * kBriefTask && run_ < (now - since_) / 2; }

 private:
  TimePoint since_;
  std::int64_t tasks_ = 0;
  Duration run_{};
};

}  // namespace penstock::scheduler
