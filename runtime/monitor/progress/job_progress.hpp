// Prints the progress of run({.progress = true}). On a terminal, it redraws a bar five times a second. Otherwise it
// logs a line at intervals that grow from 2 s to a minute. job_figures.hpp supplies the numbers, and progress_text.hpp
// the text.
#pragma once

#include <chrono>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "runtime/monitor/progress/job_figures.hpp"
#include "runtime/monitor/progress/progress_text.hpp"

namespace penstock::detail {

// Shows the progress of run() while it exists, and a summary when it is destroyed. It has its own thread, because the
// stream may block its loop and the thread of run().
class JobProgress {
 public:
  explicit JobProgress(std::vector<NodePtr> sources);
  ~JobProgress();
  JobProgress(const JobProgress&) = delete;
  JobProgress& operator=(const JobProgress&) = delete;

 private:
  void show_until(const std::stop_token& stop);
  void show();
  double seconds() const;

  const bool has_terminal_;
  const std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
  JobMeter meter_;
  ProgressText text_;
  std::string last_logged_;
  std::jthread thread_;
};

}  // namespace penstock::detail
