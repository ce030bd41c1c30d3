// Prints the progress of run() or of futures. On a terminal, it redraws its lines five times a second. Otherwise it
// logs them at intervals that grow from 2 s to a minute.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

namespace penstock::detail {

// Shows lines while it exists, and the last ones when it is destroyed. It has its own thread, because the work may
// block all others. It asks for the lines on one thread at a time.
class ProgressPrinter {
 public:
  struct Frame {
    double seconds = 0;       // since the start
    std::size_t columns = 0;  // of the terminal; 0 means that the lines go to the log
    std::size_t rows = 0;
    bool is_last = false;  // These lines stay, so they need not fit into the terminal.
  };
  using Lines = std::function<std::vector<std::string>(const Frame&)>;

  // `part` names the source of the lines in the log.
  ProgressPrinter(const char* part, Lines lines);
  ~ProgressPrinter();
  ProgressPrinter(const ProgressPrinter&) = delete;
  ProgressPrinter& operator=(const ProgressPrinter&) = delete;

 private:
  void show_until(const std::stop_token& stop);
  void show(bool is_last);

  const char* const part_;
  const Lines lines_;
  const bool has_terminal_;
  const std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
  std::vector<std::string> last_logged_;
  std::jthread thread_;
};

}  // namespace penstock::detail
