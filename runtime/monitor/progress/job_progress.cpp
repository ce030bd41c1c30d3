// Prints the progress of run() from a separate thread: as a bar on a terminal, and otherwise as lines in the log.
#include "runtime/monitor/progress/job_progress.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <cstdio>
#include <mutex>
#include <new>
#include <utility>

#include "absl/functional/function_ref.h"
#include "penstock/log.hpp"
#include "penstock/progress.hpp"
#include "runtime/status_line.hpp"

namespace penstock::detail {
namespace {

// The time between two redraws of the bar.
constexpr std::chrono::milliseconds kBetweenBars{200};
// Without a terminal, the pause between two lines begins at the first value, and doubles up to the second.
constexpr std::chrono::milliseconds kFirstProgressPause{2'000};
constexpr std::chrono::milliseconds kLongestProgressPause{60'000};

std::size_t terminal_columns() {
  winsize size{};
  return ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
}

void replace_status_line(const std::string& text) { std::fputs((kEraseStatusLine + text).c_str(), stderr); }

// The program has asked for the lines of progress, so the default log level does not hide them.
void log_progress(const std::string& text) {
  if (least_logged() <= LogLevel::kWarning) write_log(LogLevel::kInfo, "run", text);
}

// Ignores a failed allocation while printing, because a job that runs out of memory must end with its own error.
void unless_memory_is_short(absl::FunctionRef<void()> print) try { print(); } catch (const std::bad_alloc&) {
  return;
}

}  // namespace

JobProgress::JobProgress(std::vector<NodePtr> sources)
    : has_terminal_(Progress::is_shown()),
      meter_(std::move(sources)),
      thread_([this](const std::stop_token& stop) { show_until(stop); }) {
  // The count tells other code that the last line of the terminal has a bar (status_line.hpp).
  if (has_terminal_) ++shown_status_lines;
}

JobProgress::~JobProgress() {
  thread_.request_stop();
  thread_.join();
  unless_memory_is_short([this] {
    const std::string summary = job_summary(meter_.figures().counts, seconds());
    has_terminal_ ? replace_status_line(summary + "\n") : log_progress(summary);
  });
  if (has_terminal_) --shown_status_lines;
}

void JobProgress::show_until(const std::stop_token& stop) {
  // The mutex protects nothing. The condition variable needs it for a sleep that a stop request can end.
  std::mutex own;
  std::unique_lock lock(own);
  std::condition_variable_any stopped;
  auto pause = has_terminal_ ? kBetweenBars : kFirstProgressPause;
  while (!stopped.wait_for(lock, stop, pause, [&stop] { return stop.stop_requested(); })) {
    unless_memory_is_short([this] { show(); });
    if (!has_terminal_) pause = std::min(2 * pause, kLongestProgressPause);
  }
}

void JobProgress::show() {
  const JobFigures figures = meter_.figures();
  const std::string line = text_.line(figures, seconds());
  if (has_terminal_) return replace_status_line(with_progress_bar(line, figures, terminal_columns()));
  if (std::exchange(last_logged_, line) != line) log_progress(line);
}

double JobProgress::seconds() const {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin_).count();
}

}  // namespace penstock::detail
