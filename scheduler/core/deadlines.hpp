// The deadlines of the core, ordered by time. Deadlines with the same time keep the order in which they were added.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

struct Lane;
struct Client;
struct LostWorker;
struct Program;
struct Worker;

struct HeartbeatDue {};
struct LoadSampleDue {};
struct GrowthDue {};   // tasks wait for a process whose load was not known yet
struct LaneWaitOver {  // no worker has run the tasks of this lane in time
  Lane* lane;
};
struct LaneWaitUntold {  // the tasks of this lane have waited for a second: tell the client
  Lane* lane;
};
struct ExitReportOverdue {  // the supervisor has not reported why its worker died
  LostWorker* lost;
};
struct ClientOverdue {  // it is away, and the next stage of its absence begins
  Client* client;
};
struct WorkerOverdue {  // the same
  Worker* worker;
};
struct ProgramOverdue {  // the client has not sent its program in time
  Program* program;
};
struct ProgramIdle {  // no client with this program has returned
  Program* program;
};
using Deadline = std::variant<HeartbeatDue, LoadSampleDue, GrowthDue, LaneWaitOver, LaneWaitUntold, ExitReportOverdue,
                              ClientOverdue, WorkerOverdue, ProgramOverdue, ProgramIdle>;

class Deadlines {
 public:
  using Key = std::pair<TimePoint, std::uint64_t>;

  Key add(TimePoint when, Deadline deadline);
  void cancel(const Key& key);
  // Moves all deadlines except the heartbeat, for which peers may be waiting. Their keys stay valid.
  void postpone(Duration time);

  std::optional<TimePoint> next() const;
  std::optional<Deadline> take_due(TimePoint now);  // removes and returns the earliest deadline that is due
  bool contains(const Key& key) const { return deadlines_.contains(key); }
  std::size_t size() const { return deadlines_.size(); }

 private:
  std::map<Key, Deadline> deadlines_;
  Duration postponed_{0};  // a deadline is this much later than its key says
  std::uint64_t added_ = 0;
};

}  // namespace penstock::scheduler
