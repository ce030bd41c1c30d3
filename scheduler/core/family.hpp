// The records of the worker processes that clients have for themselves.
//
// A *tenant* is the user of such a process: one client, with a fixed list of set-up functions. The supervisor of a
// worker starts the processes, and they connect as further workers. That worker, their *parent*, and its own processes
// are a *family*. They run on the same CPUs, so together they get only as many tasks as the parent has threads.
//
//   defined  --a task needs it-->  placed in families  --ordered-->  running  --forgotten or evicted-->  stopped
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "scheduler/core/pools.hpp"
#include "scheduler/core/types.hpp"
#include "scheduler/core/worker.hpp"

namespace penstock::scheduler {

// A client's wish for own processes, as in TenantDefined.
struct Tenant {
  ClientId client{};
  std::uint32_t threads_per_process = 0;
  std::string set_ups = {};
  bool is_used = false;     // tasks wait, or have come since the last heartbeat
  std::uint64_t since = 0;  // the moment at which `is_used` last became true
};

inline bool is_tenant_key(std::string_view key) {
  constexpr std::size_t kLength = 32;
  const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  return key.size() == kLength && std::ranges::all_of(key, is_plain);
}

// A worker and the own processes of its supervisor. It exists while it has such a process, or a parent with a slot.
struct Family {
  // The slot of one tenant. Its processes should run, unless they have failed.
  struct Slot {
    std::string failure = {};
    TimePoint failed_at = {};
  };

  std::string name;                        // of the parent
  std::vector<Worker*> members = {};       // the parent can be missing, for example while it restarts
  std::map<std::string, Slot> slots = {};  // by the key of the tenant
  std::size_t threads = 0;                 // of the parent, as far as they are known
  std::size_t busy_threads = 0;            // as count_busy_threads() returns them
  // A member has a thread and tasks for it. Then no member gets tasks in advance, because it would keep its threads
  // without a new decision about the shares.
  bool is_contended = false;

  Worker* parent() const {
    const auto found = std::ranges::find(members, false, &Worker::is_own_process);
    return found != members.end() ? *found : nullptr;
  }
  bool has_own_processes() const { return std::ranges::any_of(members, &Worker::is_own_process); }
  bool has_free_thread() const { return busy_threads < threads; }

  std::size_t count_busy_threads() const {
    std::size_t busy = 0;
    for (const Worker* const member : members) {
      if (!member->absence) busy += std::min<std::size_t>(member->active_tasks(), member->threads);
    }
    return busy;
  }
  std::size_t running_slots() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(slots, [](const auto& slot) { return slot.second.failure.empty(); }));
  }
};

// Returns the pool whose accounts pay for the time of a worker, which must be in a pool. An own process uses that of its
// parent, so that clients have the same shares with and without own processes.
inline Pool& paying_pool_of(const Worker& worker) {
  const Worker* const parent = worker.is_own_process() ? worker.family->parent() : nullptr;
  return *(parent != nullptr && parent->pool != nullptr ? parent : &worker)->pool;
}
inline FairShares& shares_of(const Worker& worker) { return paying_pool_of(worker).shares; }

}  // namespace penstock::scheduler
