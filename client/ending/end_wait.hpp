// The patience of a destructor, or of exit(), that waits for work on the cluster.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "penstock/detail/task_port.hpp"

namespace penstock::client {

// Tasks may take any time, and so may a worker to start. But the program's author has written no wait here, so the log
// explains a long one, and a lost scheduler ends it. One thread uses the object.
class EndWait {
 public:
  static constexpr std::chrono::milliseconds kStep{100};  // the time between two calls of obstacle()
  static constexpr std::chrono::seconds kUntilLog{30};
  static constexpr std::chrono::seconds kWithoutScheduler{60};

  // `explanation` is the text for the log.
  EndWait(std::weak_ptr<detail::TaskPort> port, const char* explanation);

  // Returns why the wait must end, or an empty text.
  std::string obstacle();

 private:
  const std::weak_ptr<detail::TaskPort> port_;
  const char* explanation_;  // null once it has been logged
  const TimePoint begin_ = std::chrono::steady_clock::now();
  TimePoint connected_ = begin_;
};

}  // namespace penstock::client
