// Keeps the snapshots of a distributed stream on time. A snapshot must wait for all elements that are in flight before
// its barrier, which could take minutes with slow tasks. So a persisted stream has a second limit on these elements,
// which this file computes. Pacer (client/streams/pacer.hpp) applies it. The *period* is the time between two
// snapshots.
//
// The limit is the number of elements that have finished in the last period. So the elements before a barrier need
// about one more period. Unlike the run times of tasks, this count also covers chains of tasks and nodes that run one
// task at a time. The limit starts with two tasks for each thread, and doubles with each round trip while tasks are
// quick.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "client/core/run_length.hpp"

namespace penstock::client {

// Keeps this limit for one group of elements in flight. Elements that wait for something other than a task stop
// counting. The object reads no clock, and the owner guards it with a lock.
class SnapshotPace {
 public:
  using Duration = std::chrono::nanoseconds;
  using TimePoint = std::chrono::steady_clock::time_point;

  // The limit always allows so many tasks for each thread of the cluster.
  static constexpr std::size_t kTasksPerThread = 2;
  // A shorter period would not cover the round trips of quick tasks.
  static constexpr Duration kShortestPeriod = std::chrono::milliseconds(80);

  // The work that the cluster has from the graph.
  struct Work {
    std::size_t threads = 0;       // the threads of all workers
    std::size_t tasks = 0;         // the tasks that have not finished
    std::size_t serial_tasks = 0;  // those tasks whose node makes later elements wait, such as accumulate()
  };

  // `batch` is the number of elements that one task needs, or 0.
  SnapshotPace(Duration period, std::size_t batch, std::size_t threads)
      : period_(std::max(period, kShortestPeriod)),
        batch_(std::max<std::size_t>(batch, 1)),
        threads_(std::max<std::size_t>(threads, 1)) {}

  void enter(std::size_t elements) { working_ += elements; }

  // Notes that elements have left. Those that look() has already counted as finished are subtracted first, so that none
  // counts twice.
  void leave(std::size_t elements, TimePoint now) {
    const std::size_t stored = std::min(elements, stored_);
    stored_ -= stored;
    finish(std::min(elements - stored, working_), now);  // some may have entered before persist()
  }

  // Call it repeatedly while there is no room. If threads lack work, then the elements without a task wait for
  // something else, such as a timer or the other input of a join. They no longer count, because they may be waiting for
  // later elements.
  void look(const Work& work, TimePoint now) {
    threads_ = std::max<std::size_t>(work.threads, 1);
    if (work.tasks >= threads_ || work.serial_tasks > 0) return;
    const std::size_t stored = working_ - std::min(working_, work.tasks * batch_);
    stored_ += stored;
    finish(stored, now);
  }

  // Returns whether another element may enter. After the limit was reached, a part of it must be free. So the source
  // wakes once for many quick elements.
  bool has_room(TimePoint now) {
    advance(now);
    // While the limit was reached last time, it is lower by a quarter of its part above the minimum.
    was_full_ = working_ >= limit() - (was_full_ ? (limit() - least()) / 4 : 0);
    return !was_full_;
  }
  // Whether there was room at the last call that had a time. It needs no clock.
  bool had_room() const { return working_ < limit(); }
  // Returns whether the limit is large enough for blocks. The results of a block enter together, so they must be a
  // small part of the limit.
  bool suits_blocks() const { return limit() >= 2 * kMostInRun; }

 private:
  std::size_t least() const { return kTasksPerThread * threads_ * batch_; }
  std::size_t limit() const { return std::max({least(), finished_, finished_before_}); }

  void finish(std::size_t elements, TimePoint now) {
    advance(now);
    working_ -= elements;
    finished_ += elements;
  }

  // Begins a new period if the present one is over. If two periods have passed, the old count is too old to keep.
  void advance(TimePoint now) {
    const Duration passed = now - begin_;
    if (passed < period_) return;
    finished_before_ = passed / 2 < period_ ? finished_ : 0;
    finished_ = 0;
    begin_ = now;
  }

  Duration period_;
  std::size_t batch_;
  std::size_t threads_;
  std::size_t working_ = 0;          // elements in flight that count
  std::size_t stored_ = 0;           // elements in flight that no longer count
  TimePoint begin_;                  // the beginning of the current period
  std::size_t finished_ = 0;         // elements that have finished in the current period
  std::size_t finished_before_ = 0;  // elements that have finished in the period before
  bool was_full_ = false;
};

}  // namespace penstock::client
