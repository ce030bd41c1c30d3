// Splits output into lines, forwards them, and keeps the last ones for error messages.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

namespace penstock::worker {

class LineTail {
 public:
  static constexpr std::size_t kMaxLines = 20;
  static constexpr std::size_t kMaxBytes = 4096;  // of all lines together; longer lines are split

  // `forward` receives each line without the newline.
  explicit LineTail(std::function<void(std::string_view line)> forward);

  void feed(std::string_view bytes);
  // The output has ended, so the rest counts as a line.
  void finish();
  // Returns the last lines, each with a newline.
  std::string last_lines() const;
  const std::string& unfinished_line() const { return partial_; }
  void clear();

 private:
  void take_line(std::string line);
  void cut_line();

  std::function<void(std::string_view line)> forward_;
  std::string partial_;
  std::deque<std::string> lines_;
  std::size_t bytes_ = 0;
};

}  // namespace penstock::worker
