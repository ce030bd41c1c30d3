// Formats the lines that JobProgress (job_progress.hpp) prints for run({.progress = true}). This code reads no clock:
// the caller passes the time.
#pragma once

#include <cstddef>
#include <deque>
#include <string>

#include "runtime/monitor/progress/job_figures.hpp"

namespace penstock::detail {

// Formats the line of progress of one job. It remembers recent figures, from which it estimates the rate and the
// remaining time. It always has at least one sample.
class ProgressText {
 public:
  // Returns a line such as "34 %, 3.4 GB of 10.0 GB, 41.2 MB/s, 2 min 40 s left". `seconds` count from the start, and
  // increase from call to call. The rate is that of about the last half minute.
  std::string line(const JobFigures& figures, double seconds);

 private:
  // The figures at one call of line(): the rows that were read, and the input that is done, in its own unit.
  struct Sample {
    double seconds = 0;
    double read = 0;
    double done = 0;  // It does not include the input that earlier runs have read.
  };

  std::deque<Sample> samples_{Sample()};
  ProgressUnit unit_ = ProgressUnit::kElements;
};

// Returns a text such as "42 s", "2 min 40 s" or "1 h 5 min".
std::string progress_time(double seconds, int decimals);

// Puts a bar before the line if there is room. The result has fewer characters than `columns`, so that it does not
// wrap.
std::string with_progress_bar(const std::string& line, const JobFigures& figures, std::size_t columns);

// Returns a line such as "10 read, 8 written, 1 failed, 1 late in 2.0 s".
std::string job_summary(const JobCounts& counts, double seconds);

}  // namespace penstock::detail
