// Logs the warnings of a from_postgres(). Each refresh may find the same problem again, so they are rate-limited.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "penstock/log.hpp"

namespace penstock::postgres {

// Logs each kind of warning at most once in ten minutes for one source. Use it on the loop's thread.
class SourceWarnings {
 public:
  enum class Kind : std::uint8_t { kQuery, kLimit, kNull, kRestarted, kReplaced, kLate, kChanged, kSkipped, kRepeated };

  explicit SourceWarnings(std::string name) : name_(std::move(name)) {}

  // Logs the text after the name of the source, unless this kind was logged recently.
  void operator()(Kind kind, const std::string& text) {
    const auto now = std::chrono::steady_clock::now();
    if (now < quiet_until_[kind]) return;
    quiet_until_[kind] = now + kPause;
    detail::log(LogLevel::kWarning, "from_postgres", detail::printable("'" + name_ + "' " + text));
  }

  std::string how_to_read_again() const {
    return "To read the whole result, run the program once with {.forget = {\"" + name_ +
           "\"}} in persist(). To drop the old results too, start afresh with PENSTOCK_START_AFRESH=1";
  }

 private:
  static constexpr std::chrono::minutes kPause{10};

  const std::string name_;
  std::map<Kind, std::chrono::steady_clock::time_point> quiet_until_;
};

}  // namespace penstock::postgres
