// Prints the progress of run({.progress = true}). job_figures.hpp supplies the numbers, and progress_text.hpp the text.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "runtime/monitor/progress/job_figures.hpp"
#include "runtime/monitor/progress/progress_printer.hpp"
#include "runtime/monitor/progress/progress_text.hpp"

namespace penstock::detail {

// Shows the progress of run() while it exists, and a summary when it is destroyed.
class JobProgress {
 public:
  explicit JobProgress(std::vector<NodePtr> sources)
      : meter_(std::move(sources)),
        printer_("run", [this](const ProgressPrinter::Frame& frame) { return std::vector{line(frame)}; }) {}

 private:
  std::string line(const ProgressPrinter::Frame& frame) {
    const JobFigures figures = meter_.figures();
    if (frame.is_last) return job_summary(figures.counts, frame.seconds);
    const std::string text = text_.line(figures, frame.seconds);
    return frame.columns == 0 ? text : with_progress_bar(text, figures, frame.columns);
  }

  JobMeter meter_;
  ProgressText text_;
  ProgressPrinter printer_;  // Its thread uses the other members.
};

}  // namespace penstock::detail
