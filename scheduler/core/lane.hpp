// A queue of waiting tasks of one client that have the same priority, requirements, account and placement. A task keeps
// the position of its first submission, even if its worker is lost or the client submits it again.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scheduler/core/deadlines.hpp"
#include "scheduler/core/shares.hpp"
#include "scheduler/core/task.hpp"

namespace penstock::scheduler {

struct Client;
struct Requirement;

// Why the tasks of a tenant wait, although a worker has all that they need.
enum class ProcessWait : std::uint8_t {
  kNone,      // they have no tenant, or there is no such worker
  kStarting,  // own processes are starting
  kNoRoom,    // the workers run processes for too many other tenants
  kRefused,   // no worker can start them
};

struct LaneWait {   // no worker can run the lane's tasks
  bool any_worker;  // there are workers, but none that can run them
  bool uploading;   // the client's program is being uploaded to hosts
  TimePoint began;
  std::optional<Deadlines::Key> end;   // when the tasks fail; none: never
  std::optional<Deadlines::Key> tell;  // when the client is told why; none: it was told, or need not be
  ProcessWait process = ProcessWait::kNone;

  // Whether the wait will probably end by itself, so that the client need not be told.
  bool is_expected() const { return uploading || process == ProcessWait::kStarting; }
};

// Where a task may run, after it has failed or a worker has died. Most tasks have the empty placement.
struct Placement {
  std::vector<std::string> avoided = {};  // the names of workers on which it has failed
  bool alone = false;                     // its worker may run no other task meanwhile
  bool awaits_process = false;            // it is pinned to an own process that has not connected yet

  bool avoids(const std::string& worker) const { return std::ranges::find(avoided, worker) != avoided.end(); }
  friend auto operator<=>(const Placement&, const Placement&) = default;
};

// The properties that all tasks of one lane share.
struct LaneKey {
  Requirement* requirement = nullptr;
  std::int32_t priority = 0;
  Account account = {};
  Placement placement = {};

  friend auto operator<=>(const LaneKey&, const LaneKey&) = default;
};

struct Lane : LaneKey {
  Client* client = nullptr;
  std::uint64_t references = 0;  // the client's plans and tasks that use this lane

  TaskList waiting;      // in the order of Task::order()
  Task* hint = nullptr;  // the last task that was not added at the end

  // The lane is in the list of its requirement while it has waiting tasks.
  Hook<Lane> hook;
  TimePoint served;           // when its last task was dispatched, or it began to wait
  std::uint64_t moment = 0;   // the same, as a number that no other lane has
  bool is_trial_due = false;  // it has waited too long for a worker that it does not avoid

  std::optional<TimePoint> reserve_at;  // if its first task was overtaken: when it may reserve one more worker
  std::vector<Worker*> reserved;

  std::optional<LaneWait> wait;
  bool is_overloaded = false;        // a task has missed its deadline, and the queue has not been empty since
  std::uint64_t compared_pools = 0;  // Pools::changes() when their libraries were last compared

  Task* fresh = nullptr;  // under overload, where the order continues; null: at the newest task

  bool is_nested() const;     // its tasks were submitted by tasks
  Task& next(TimePoint now);  // the waiting task that starts next

  void add(Task& task);  // at its position; fast if it is the last one, or near the task that was added there before
  void remove(Task& task);
};

using LaneList = IntrusiveList<Lane, &Lane::hook>;

}  // namespace penstock::scheduler
