// An iterative program calls transform_reduce() again and again. So a call leaves its large arguments and its measurements
// for the next one.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <ratio>
#include <tuple>

#include "penstock/detail/mutex.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

// Stores values for the next call. Each *slot* has one value, and belongs to a client, a type of task
// and an argument. Reminders of the client own the slots, so these end after a time, or with the client. Thread-safe.
class RecentCalls {
 public:
  static constexpr std::chrono::seconds kKeptAfterCall{2};
  // These numbers stand for the slots that belong to no argument.
  static constexpr std::size_t kPlanSlot = std::numeric_limits<std::size_t>::max();
  static constexpr std::size_t kTaskLengthSlot = kPlanSlot - 1;

  static RecentCalls& all() {
    static auto& calls = *new RecentCalls;  // never destroyed, because tasks may use it while the process exits
    return calls;
  }

  std::shared_ptr<const void> find(const TaskPort& port, const TaskEntry& entry, std::size_t argument) {
    std::shared_ptr<Slot> slot;  // destroyed after the lock is released
    const MutexLock lock(mutex_);
    if (const auto found = slots_.find({&port, &entry, argument}); found != slots_.end()) slot = found->second.lock();
    return slot ? slot->value : nullptr;
  }

  void drop(const TaskPort& port, const TaskEntry& entry, std::size_t argument) {
    std::shared_ptr<Slot> slot;  // both are destroyed after the lock is released
    std::shared_ptr<const void> value;
    const MutexLock lock(mutex_);
    if (const auto found = slots_.find({&port, &entry, argument}); found != slots_.end()) slot = found->second.lock();
    if (slot) slot->value.swap(value);
  }

  // Replaces the value of the slot, and returns an owner of the slot.
  std::shared_ptr<const void> keep(TaskPort& port, const TaskEntry& entry, std::size_t argument,
                                   std::shared_ptr<const void> value) {
    std::shared_ptr<Slot> slot;
    {
      const MutexLock lock(mutex_);
      std::erase_if(slots_, [](const auto& one) { return one.second.expired(); });
      std::weak_ptr<Slot>& known = slots_[{&port, &entry, argument}];
      slot = known.lock();
      if (!slot) known = slot = std::make_shared<Slot>();
      slot->value.swap(value);
    }
    // The time is rounded, so that a thread wakes up once for the reminders of many calls.
    using Step = std::chrono::duration<std::int64_t, std::ratio<1, 4>>;
    port.remind(std::chrono::ceil<Step>(std::chrono::steady_clock::now() + kKeptAfterCall), [slot](TimePoint) {});
    return slot;
  }

 private:
  struct Slot {
    std::shared_ptr<const void> value;  // requires mutex_
  };
  using Key = std::tuple<const TaskPort*, const TaskEntry*, std::size_t>;

  Mutex mutex_;
  std::map<Key, std::weak_ptr<Slot>> slots_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
