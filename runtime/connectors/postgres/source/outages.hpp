// Decides whether from_postgres() retries a query that has failed, and after which pause. For example, the source waits
// while its server restarts, but it stops at once if its first query names a table that does not exist. This file also
// tells the user about such waits.
#pragma once

#include <optional>
#include <string>

#include "penstock/detail/warning_limit.hpp"
#include "runtime/connectors/postgres/source/query.hpp"
#include "runtime/state/health_probe.hpp"

namespace penstock::postgres {

// Tracks the failures of one source between two successful reads. The source waits for the end of any outage. After it
// has read once, it also waits 10 s for a missing table, column or permission, which a migration may be rebuilding. The
// class gives at most one notice a minute during a failure. It also notes the outage in the source's HealthProbe, so
// that a standby that reaches the server can take over. Use it on the loop's thread.
class SourceOutages {
 public:
  SourceOutages(const std::string& name, const Query& query, detail::HealthProbe& health_probe)
      : subject_("'" + name + "' "),
        options_(query.options.reconnect),
        health_probe_(health_probe),
        backoff_(options_) {}
  ~SourceOutages() { health_probe_.set_in_outage(false); }
  SourceOutages(const SourceOutages&) = delete;
  SourceOutages& operator=(const SourceOutages&) = delete;

  // Returns the pause before the next attempt. Throws Unavailable if waiting does not help: no row is at fault, so no
  // error policy may skip the failure.
  Duration failed(const Error& error, TimePoint now);
  void succeeded();

 private:
  const std::string subject_;
  const ReconnectOptions& options_;
  detail::HealthProbe& health_probe_;
  detail::Backoff backoff_;
  bool has_succeeded_ = false;
  detail::WarningLimit notices_{std::chrono::minutes{1}};
  std::optional<TimePoint> missing_since_;
};

}  // namespace penstock::postgres
