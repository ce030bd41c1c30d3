// Decides whether from_postgres() waits and retries after a failed query, or stops. It tells the user when such a wait
// begins and ends.
#include "runtime/connectors/postgres/source/outages.hpp"

#include <chrono>
#include <string>
#include <utility>

#include "runtime/connectors/postgres/source/result_cursor.hpp"

namespace penstock::postgres {
namespace {

// The source waits this long for a table, a column or a permission that a migration may have removed for a moment.
constexpr std::chrono::seconds kLongestRebuild{10};

// Returns whether a table, a column, a function, a permission or a schema is missing, or a materialised view has no
// data yet.
bool may_be_rebuilt(const Error& error) {
  const auto* const answer = dynamic_cast<const ServerError*>(&error);
  return answer != nullptr &&
         (answer->code().starts_with("42") || answer->code() == "3F000" || answer->code() == "55000");
}

}  // namespace

Duration SourceOutages::failed(const Error& error, TimePoint now) {
  std::string text = "waits for the end of an outage: ";
  if (!error.is_outage()) {
    // Any other error is retried only if the query has worked before, and a migration may explain the error.
    if (!missing_since_) missing_since_ = now;
    if (!has_succeeded_ || !may_be_rebuilt(error) || now - *missing_since_ >= kLongestRebuild)
      throw Unavailable(error.what());
    text = "tries its query again for " + std::to_string(kLongestRebuild.count()) + " s: ";
  }
  text += error.what();
  if (is_timeout(error)) {
    text +=
        ". If the query needs longer than the server's statement_timeout, add an index, or raise that limit for this "
        "program, for example with PGOPTIONS='-c statement_timeout=10min'";
  }
  if (notices_.allows(now)) detail::notice(options_, "from_postgres", subject_ + text);
  health_probe_.set_in_outage(true);
  return backoff_.next();
}

void SourceOutages::succeeded() {
  has_succeeded_ = true;
  missing_since_.reset();
  backoff_.connected();
  health_probe_.set_in_outage(false);
  // The end of an outage is announced only if its beginning was.
  if (notices_.reset()) detail::notice(options_, "from_postgres", subject_ + "reads again");
}

}  // namespace penstock::postgres
