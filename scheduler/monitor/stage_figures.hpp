// One task may run several functions of a stream, its stages, but the dashboard shows the calls and the run time of
// each function. So workers measure each stage. These types carry their figures to the scheduler's Core and its
// monitor.
#pragma once

#include <cstdint>
#include <vector>

#include "scheduler/monitor/ids.hpp"
#include "scheduler/monitor/run_time_estimate.hpp"

namespace penstock::scheduler {

// The calls of one stage and their run time. Workers time only a sample of the short calls.
struct StageFigures {
  std::uint64_t calls = 0;     // It counts the elements that the stage has processed.
  std::uint64_t failures = 0;  // It counts the calls that have failed.
  std::uint64_t timed = 0;     // It counts the calls that `time` covers.
  std::uint64_t time = 0;      // The unit is nanoseconds.

  void add(const StageFigures& other) {
    calls += other.calls;
    failures += other.failures;
    timed += other.timed;
    time += other.time;
  }
};

// A histogram of run times, whose bounds double from one bucket to the next, as in NodeFigures::run_times.
using RunTimes = std::vector<std::uint64_t>;

// This event of the core has the work of a plan's stages on one worker, since the previous report of that worker.
struct PlanMeasured {
  WorkerId worker;
  PlanId plan;
  // Each of these vectors has one entry for each stage. The last two may be shorter, if the worker is old.
  std::vector<StageFigures> stages;
  std::vector<RunTimes> run_times = {};
  std::vector<RunRange> ranges = {};
};

}  // namespace penstock::scheduler
