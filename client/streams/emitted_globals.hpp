// An element gets the global variables that the program had at its emit(), although it may wait in the gate of scatter() and
// become a task later. So each scatter() keeps the snapshots of its functions, and renews them only while no earlier element waits.
#pragma once

#include <atomic>
#include <utility>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "proto/globals/watch.hpp"

namespace penstock::detail {

// The snapshots of one scatter(). It learns of a function when the first element becomes its task. Thread-safe.
class EmittedGlobals {
 public:
  using Depth = proto_globals::Watch::Depth;

  // While it exists, the tasks that this thread submits belong to elements that leave the gate.
  class Passing {
   public:
    explicit Passing(EmittedGlobals& globals) : before_(std::exchange(passing, &globals)) {}
    ~Passing() { passing = before_; }
    Passing(const Passing&) = delete;
    Passing& operator=(const Passing&) = delete;

   private:
    EmittedGlobals* const before_;
  };

  // Returns the snapshot for a stream's task that this thread submits now. A task that has waited for the result of another
  // one gets the present values.
  static proto_globals::SnapshotPtr snapshot_of(const proto_globals::WatchPtr& watch) {
    if (passing == nullptr) return watch->look(Depth::kSmallVariables);
    const MutexLock lock(passing->mutex_);
    for (const auto& [known, snapshot] : passing->snapshots_) {
      if (known == watch) return snapshot;
    }
    passing->is_empty_ = false;
    return passing->snapshots_.emplace_back(watch, watch->look(Depth::kTask)).second;
  }

  // If a variable has changed, calls pass_earlier(), and then takes the new snapshots.
  template <class PassEarlier>
  void renew(Depth depth, const PassEarlier& pass_earlier) {
    if (is_empty_.load(std::memory_order_relaxed) || !has_changed(depth)) return;
    pass_earlier();
    const MutexLock lock(mutex_);
    for (auto& [watch, snapshot] : snapshots_) snapshot = watch->look(Depth::kSmallVariables);
  }

 private:
  bool has_changed(Depth depth) {
    const MutexLock lock(mutex_);
    bool has_any = false;
    for (const auto& [watch, snapshot] : snapshots_) has_any |= !watch->is_current(snapshot, depth);
    return has_any;
  }

  static inline constinit thread_local EmittedGlobals* passing = nullptr;
  std::atomic<bool> is_empty_{true};
  Mutex mutex_;
  std::vector<std::pair<proto_globals::WatchPtr, proto_globals::SnapshotPtr>> snapshots_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
