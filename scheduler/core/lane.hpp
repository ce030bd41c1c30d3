// A queue of waiting tasks of one client that have the same priority and requirements. A task keeps the position of its
// first submission, even if its worker is lost or the client submits it again.
#pragma once

#include <cstdint>
#include <optional>

#include "scheduler/core/deadlines.hpp"
#include "scheduler/core/task.hpp"

namespace penstock::scheduler {

struct Client;
struct Requirement;

struct LaneWait {   // no worker can run the lane's tasks
  bool any_worker;  // there are workers, but none that can run them
  bool uploading;   // the client's program is being uploaded to hosts
  TimePoint began;
  std::optional<Deadlines::Key> end;   // when the tasks fail; none: never
  std::optional<Deadlines::Key> tell;  // when the client is told why; none: it was told, or need not be
};

struct Lane {
  Client* client = nullptr;
  Requirement* requirement = nullptr;
  std::int32_t priority = 0;
  std::uint64_t references = 0;  // the client's plans and tasks that use this lane

  TaskList waiting;      // in the order of Task::queue_position, which need not be unique
  Task* hint = nullptr;  // the last task that was not added at the end

  // The lane is in the ring of its requirement while it has waiting tasks.
  Hook<Lane> hook;
  std::uint64_t placed = 0;       // when it was last put at the end of the ring
  std::uint64_t client_turn = 0;  // Client::turn at that time

  std::optional<LaneWait> wait;
  bool is_overloaded = false;        // a task has missed its deadline, and the queue has not been empty since
  std::uint64_t compared_pools = 0;  // Pools::changes() when their libraries were last compared

  Task* fresh = nullptr;  // under overload, where the order continues; null: at the newest task

  Task& next(TimePoint now);  // the waiting task that starts next

  void add(Task& task);  // at its position; fast if it is the last one, or near the task that was added there before
  void remove(Task& task);
};

using LaneRing = IntrusiveList<Lane, &Lane::hook>;

}  // namespace penstock::scheduler
