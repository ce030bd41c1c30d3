// Logs the warnings of a from_postgres(). Each refresh may find the same problem again, so they are rate-limited.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "penstock/detail/warning_limit.hpp"
#include "penstock/log.hpp"

namespace penstock::postgres {

// Logs each kind of warning at most once in ten minutes for one source. Use it on the loop's thread.
class SourceWarnings {
 public:
  // The kinds of problem:
  // - kQuery: the query, or its time zone, differs from that of the last run.
  // - kLimit: the query has a LIMIT or an OFFSET.
  // - kNull: a row has NULL in the column that the option `position` names.
  // - kRestarted: the table was emptied, and its sequence has started again.
  // - kReplaced: the table seems to be another one than the source has read.
  // - kLate: rows have appeared at positions that the source has passed.
  // - kChanged: emitted rows have changed, and are not emitted again.
  // - kSkipped, kRepeated: the source cannot tell new rows from updated ones, so it may skip or repeat a row.
  enum class Kind : std::uint8_t { kQuery, kLimit, kNull, kRestarted, kReplaced, kLate, kChanged, kSkipped, kRepeated };

  explicit SourceWarnings(std::string name) : name_(std::move(name)) {}

  // Logs the text after the name of the source, unless this kind was logged recently.
  void operator()(Kind kind, const std::string& text) {
    if (!limits_.try_emplace(kind, kPause).first->second.allows(std::chrono::steady_clock::now())) return;
    detail::log(LogLevel::kWarning, "from_postgres", detail::printable("'" + name_ + "' " + text));
  }

  // Returns the advice with which several warnings end.
  std::string how_to_read_again() const {
    return "To read the whole result, run the program once with {.forget = {\"" + name_ +
           "\"}} in persist(). To drop the old results too, start afresh with PENSTOCK_START_AFRESH=1";
  }

 private:
  static constexpr std::chrono::minutes kPause{10};

  const std::string name_;
  std::map<Kind, detail::WarningLimit> limits_;
};

}  // namespace penstock::postgres
