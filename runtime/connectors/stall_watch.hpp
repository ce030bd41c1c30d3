// Notices that a server keeps the connection of a sink open, but confirms no element. Such a stall causes no error, so
// without a notice the stream would seem to hang.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "penstock/reconnect.hpp"

namespace penstock::connectors {

// Measures how long elements have waited since the last note_progress(). Only look() reads the clock, so an element
// costs neither a timer nor a look at the clock. Use it on the loop's thread.
class StallWatch {
 public:
  static constexpr std::chrono::seconds kPatience{10};

  // Call it when the server has confirmed an element.
  void note_progress() {
    since_.reset();
    is_told_ = false;
  }
  // Call it regularly, with `is_waiting` true while elements wait for their confirmation. It gives one notice for each
  // stall that lasts kPatience, which begins with `subject`.
  void look(bool is_waiting, const ReconnectOptions& options, std::string_view subject) {
    if (!is_waiting) return note_progress();
    const auto now = std::chrono::steady_clock::now();
    if (!since_) since_ = now;
    if (now - *since_ < kPatience || std::exchange(is_told_, true)) return;
    detail::notice(options, subject,
                   "elements have waited more than " + std::to_string(kPatience.count()) +
                       " s for the server to take them, although the connection is open");
  }

 private:
  std::optional<std::chrono::steady_clock::time_point> since_;
  bool is_told_ = false;
};

}  // namespace penstock::connectors
