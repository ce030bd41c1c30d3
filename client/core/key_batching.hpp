// Decides how much work goes into one task of accumulate(), keyed_accumulate() or keyed_process(). Such a task carries
// the states of some keys and their next elements, and the worker makes one *call* of the user's function for each
// element. Small tasks waste time on messages, and large ones delay results and leave threads idle. The nodes in
// client/keyed/ use these rules. The code uses no clock or thread.
//
// keyed_accumulate() delivers the results of each key as they come. keyed_process() works in *rounds*: it sends tasks
// for many keys, and waits for all of them.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "client/core/batching.hpp"

namespace penstock::client {

// The work that a task with states has so far. Its limits let other tasks get their turn. A task takes more work until
// it has reached a limit, so an empty task always has room, and the last addition may exceed the limit.
struct TaskLoad {
  // The default limit on the calls for one state.
  static constexpr std::size_t kMostCalls = 4096;
  // The limit on the bytes of a task.
  static constexpr std::size_t kMostBytes = std::size_t{4} << 20;

  bool has_room(std::size_t most_calls = kMostCalls) const { return calls < most_calls && bytes < kMostBytes; }

  // Returns how many more calls fit if each returns this many bytes. The task must have room, and the answer is at
  // least 1.
  std::size_t calls_that_fit(std::size_t result_bytes) const {
    return std::min(kMostCalls - calls, (kMostBytes - bytes) / (result_bytes + 1) + 1);
  }

  void add(std::size_t more_calls, std::size_t more_bytes) {
    calls += more_calls;
    bytes += more_bytes;
  }

  std::size_t calls = 0;
  std::size_t bytes = 0;           // Both the input and the expected results count.
  std::size_t keys = 0;            // Only KeyBatching::add() counts the keys.
  std::chrono::nanoseconds run{};  // Only KeyBatching::add() estimates the run time.
};

// Learns how long the calls of one node take, and decides which keys share a task. It has one rule for each order of
// delivery:
//
// - If each key delivers its results on its own, a key that shares a task waits for the others. So add() lets only
//   quick keys share one, and only for as long as a batch of short tasks runs.
// - If the node waits for all tasks of a round, only the slowest task matters. So calls_per_task() spreads the calls
//   evenly over the threads.
class KeyBatching {
 public:
  using Duration = std::chrono::nanoseconds;

  // A key's pace is the run time of one of its elements in its last task. These two paces stand for a key that has not
  // run yet, and for a key that must not share a task.
  static constexpr Duration kUnknown{-1};
  static constexpr Duration kAlone = Batching::kRun;

  // ---- keys that deliver on their own

  // Returns the new pace of a key whose elements have run for this time.
  // A key's first pace also updates the estimate for keys that have not run yet.
  Duration observe(Duration pace, Duration run, std::size_t elements) {
    const Duration each = std::min(run / static_cast<Duration::rep>(elements), kAlone);
    if (pace == kUnknown) of_new_keys_ = of_new_keys_ == kUnknown ? each : of_new_keys_ + (each - of_new_keys_) / 8;
    return each;
  }

  // Returns whether the results of other elements should not wait for an element of this key.
  bool is_slow(Duration pace) const { return expected(pace) > Batching::kLongest; }

  // Adds the calls of a key to a task. Returns false if the task is full, which an empty task never is. Each thread of
  // the cluster should get its share of the keys that have elements in flight.
  bool add(TaskLoad& task, Duration pace, const TaskLoad& key, std::size_t busy_keys, std::size_t threads) const {
    // A slow key counts as a full task, so that no other key shares its task.
    const Duration run = is_slow(pace) ? kAlone : expected(pace) * static_cast<Duration::rep>(key.calls);
    const bool has_share = task.keys * std::max<std::size_t>(threads, 1) >= busy_keys;
    const bool is_too_long = task.run + run >= Batching::kRun;
    const bool is_too_large = task.bytes + key.bytes > TaskLoad::kMostBytes || task.keys >= Batching::kMost;
    if (task.keys > 0 && (has_share || is_too_long || is_too_large)) return false;
    task.add(key.calls, key.bytes);
    ++task.keys;
    task.run += run;
    return true;
  }

  // ---- rounds

  // Notes the total run time of the calls of a round.
  void observe_round(Duration run, std::int64_t calls) {
    if (calls > 0) of_round_call_ = std::max<Duration>(run / calls, Duration(1));
  }

  // Returns how many calls each task of a round should get. Both arguments are at least 1.
  std::size_t calls_per_task(std::size_t calls, std::size_t threads) const {
    const std::size_t even_share = 1 + (calls - 1) / (kRoundTasksPerThread * threads);
    return std::max(even_share, static_cast<std::size_t>(kShortestRoundTask / of_round_call_));
  }

 private:
  // A shorter task would not be worth its messages.
  static constexpr Duration kShortestRoundTask = std::chrono::microseconds(500);
  // calls_per_task() aims at this many tasks for each thread in a round.
  static constexpr std::size_t kRoundTasksPerThread = 2;

  Duration expected(Duration pace) const {
    if (pace != kUnknown) return pace;
    return of_new_keys_ != kUnknown ? of_new_keys_ : kAlone;
  }

  Duration of_new_keys_ = kUnknown;              // This is an exponentially weighted mean of first paces.
  Duration of_round_call_ = kShortestRoundTask;  // This is the mean run time of a call in the last round.
};

}  // namespace penstock::client
