// Stops the tasks of a plan early when their *setup* keeps failing. The setup prepares what all of these tasks need on
// a worker, such as a per_worker() object that loads a model. Without this file, each task would repeat a slow attempt,
// or crash three workers before the scheduler gives it up. The client's Core asks here whether tasks should fail
// without running.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <string>

#include "client/core/types.hpp"

namespace penstock::client {

// Adds up the time that failed setups of one plan have wasted, and refuses new tasks for a pause that doubles. A
// success resets it. It reads no clock, and is not thread-safe.
class SetupFailures {
 public:
  // A failure counts with its run time, up to this limit. If it has killed workers, it counts with the whole limit.
  static constexpr Duration kCostly = std::chrono::seconds(1);
  // The pause in which new tasks fail without running doubles from the first of these times up to the second.
  static constexpr Duration kFirstPause = std::chrono::seconds(1);
  static constexpr Duration kLongestPause = std::chrono::minutes(1);

  // Notes a failed setup that has taken the time `run`. Returns true if all unfinished tasks of the plan should fail
  // with last(). That takes failures worth twice kCostly without a success between them, because one worker may be
  // broken while the others are not.
  bool add(const Failure& failure, Duration run, TimePoint now) {
    if (refuses(now)) return false;
    wasted_ += failure.kind == FailureKind::kRaised ? std::min(run, kCostly) : kCostly;
    // A refusal says that the plan cannot run anywhere.
    if (wasted_ < 2 * kCostly && failure.kind != FailureKind::kRefused) return false;
    // The first time has no pause, so that a program can remove the cause and try again.
    if (last_ != nullptr) pause_ = std::clamp(2 * pause_, kFirstPause, kLongestPause);
    last_ = std::make_unique<Failure>(failure);
    until_ = now + pause_;
    return true;
  }

  // Notes that the setup has failed on this worker. Returns on how many workers it has failed since the last success.
  std::size_t add_worker(const std::string& name) {
    constexpr std::size_t kMostWorkers = 10'000;
    if (workers_.size() < kMostWorkers) workers_.insert(name);
    return workers_.size();
  }

  void succeeded() {
    if (wasted_ > Duration{0} || !workers_.empty()) *this = {};
  }

  // Whether a new task should fail with last().
  bool refuses(TimePoint now) const { return last_ != nullptr && now < until_; }
  FailurePtr last() const { return std::make_unique<Failure>(*last_); }

 private:
  // The failed setups since the last success count as this much time.
  Duration wasted_{};
  Duration pause_{};
  // The present pause ends at this time.
  TimePoint until_{};
  FailurePtr last_;
  std::set<std::string> workers_;
};

}  // namespace penstock::client
