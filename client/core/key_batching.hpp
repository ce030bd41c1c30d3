// Decides which keys of a keyed_accumulate() share a task. Pure.
//
// A key that shares a task waits for the others. So only quick keys do, for as long as a batch of short tasks runs.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "client/core/batching.hpp"

namespace penstock::client {

class KeyBatching {
 public:
  using Duration = std::chrono::nanoseconds;

  // A key's pace is the run time of one of its elements in its last task.
  static constexpr Duration kUnknown{-1};
  static constexpr Duration kAlone = Batching::kRun;

  // The keys of a task so far.
  struct Load {
    std::size_t keys = 0;
    Duration run{};
  };

  // Returns the new pace of a key whose elements have run for this time.
  Duration observe(Duration pace, Duration run, std::size_t elements) {
    const Duration each = std::min(run / static_cast<Duration::rep>(elements), kAlone);
    if (pace == kUnknown) of_new_keys_ = of_new_keys_ == kUnknown ? each : of_new_keys_ + (each - of_new_keys_) / 8;
    return each;
  }

  // Whether the results of other elements should not wait for an element of this key.
  bool is_slow(Duration pace) const { return expected(pace) > Batching::kLongest; }

  // Adds the elements of a key to a task. Returns false if the task is full. Each thread of the cluster should get its
  // share of the keys that have elements in flight.
  bool add(Load& task, Duration pace, std::size_t elements, std::size_t busy_keys, std::size_t threads) const {
    const Duration run = is_slow(pace) ? kAlone : expected(pace) * static_cast<Duration::rep>(elements);
    const bool has_share = task.keys * std::max<std::size_t>(threads, 1) >= busy_keys;
    if (task.keys > 0 && (task.run + run >= Batching::kRun || task.keys >= Batching::kMost || has_share)) return false;
    task = {task.keys + 1, task.run + run};
    return true;
  }

 private:
  Duration expected(Duration pace) const {
    if (pace != kUnknown) return pace;
    return of_new_keys_ != kUnknown ? of_new_keys_ : kAlone;
  }

  Duration of_new_keys_ = kUnknown;  // an exponentially weighted mean
};

}  // namespace penstock::client
