// Says in one sentence what holds a stream up, and finds tasks that hang. Pure: the dashboard, the log and the metrics say the same.
#pragma once

#include <string>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

inline constexpr std::chrono::seconds kStuckAfter{10};  // a shorter task never counts as stuck

// A node of the same program that runs outside of workers. By default, one thread runs these nodes of all streams.
struct BusyNode {
  std::string name;
  std::string stream;
  double busy = 0;
};

// Needs all figures of the stream except its verdict, and the busiest node of the program's other streams.
StreamVerdict diagnose(const StreamSnapshot& stream, const BusyNode& other = {});

// These need a stream with a `loss`. The first returns its cause and the remedy, without a full stop.
std::string cause_of_loss(const StreamSnapshot& stream);
StreamVerdict verdict_on_loss(const StreamSnapshot& stream);

// Returns whether the task probably hangs: it runs for much longer than such tasks usually do.
bool is_stuck(Duration run, Duration usual);
bool is_stuck(const RunningSnapshot& task, TimePoint now);

}  // namespace penstock::scheduler
