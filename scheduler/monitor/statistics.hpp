// The counters and measurements of the core. They take a fixed amount of memory.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "scheduler/monitor/histogram.hpp"
#include "scheduler/monitor/ids.hpp"
#include "scheduler/monitor/snapshot.hpp"
#include "scheduler/monitor/stage_figures.hpp"

namespace penstock::scheduler {

StageSnapshot stage_snapshot(const std::string& name, const StageFigures& figures);

class Statistics {
 public:
  static constexpr std::int64_t kRateSeconds = 60;
  static constexpr std::int64_t kPercentileSeconds = 10;
  static constexpr std::size_t kErrors = 100;
  static constexpr std::size_t kStages = 1000;  // further names share one entry

  explicit Statistics(TimePoint started);

  // An outcome was sent to a client. `now` must never decrease.
  void finished(TimePoint now, bool failed);
  // Adds the time from the task's submission to its outcome. Refused tasks are left out, because their short times
  // would hide the others.
  void took(Duration latency);
  // A worker ran the user's function for this time.
  void ran(Duration run) { run_time_.add(run); }
  // Adds the failure to the list of recent ones, with long texts shortened. The caller can add details to the result.
  ErrorSample& failure(TimePoint now, const Failure& failure, std::string_view client);

  // Adds to the figures of all stages with this name.
  void stage(const std::string& name, const StageFigures& figures);

  // Fills in counters, rates, histograms, percentiles and errors.
  void fill(Snapshot& snapshot, TimePoint now) const;

  Counters counters;

 private:
  struct Second {
    std::int64_t number = -1;  // seconds since the start; -1: unused
    std::uint64_t done = 0;
    std::uint64_t failed = 0;
  };
  struct RecentLatency {
    std::int64_t number = -1;
    Histogram histogram;
  };

  std::int64_t second_of(TimePoint time) const;
  void begin_second(std::int64_t number);
  void fill_rates(Snapshot& snapshot, std::int64_t current) const;

  TimePoint started_;
  TimePoint second_end_;  // end of current_; avoids a division in most calls
  std::int64_t current_ = 0;
  std::array<Second, kRateSeconds + 1> seconds_;
  std::array<RecentLatency, kPercentileSeconds> recent_;
  Histogram latency_;
  Histogram run_time_;
  std::map<std::string, StageFigures> stages_;  // by name
  std::vector<ErrorSample> errors_;             // a ring buffer
  std::uint64_t errors_seen_ = 0;
};

}  // namespace penstock::scheduler
