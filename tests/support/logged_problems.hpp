// Lets a test read the log.
#pragma once

#include <mutex>
#include <string>
#include <string_view>

#include "penstock/log.hpp"

namespace penstock {

// Collects the warnings and errors of the log while it exists. Read it when no other thread logs.
class LoggedProblems {
 public:
  LoggedProblems() {
    set_log_handler([this](LogLevel level, std::string_view line) {
      const std::lock_guard lock(mutex_);
      if (level != LogLevel::kInfo) text.append(line).append("\n");
    });
  }
  ~LoggedProblems() { set_log_handler(nullptr); }
  LoggedProblems(const LoggedProblems&) = delete;
  LoggedProblems& operator=(const LoggedProblems&) = delete;

  std::string text;

 private:
  std::mutex mutex_;
};

}  // namespace penstock
