// Certificates expire, but the session of a client or a worker with its scheduler may last longer. So its Link
// (link.hpp) uses this class to read the access file, which has the certificate, from time to time. If the file has a
// new certificate, or that of the scheduler is about to expire, a *renewal* (renewal.hpp) moves the session to the
// present certificates without ending it. The class also warns before a certificate expires, and notices when the
// scheduler is no longer trusted.
#pragma once

#include <spdlog/logger.h>

#include <chrono>
#include <memory>
#include <string>

#include "penstock/detail/warning_limit.hpp"
#include "proto/access/credentials.hpp"
#include "proto/link/renewal.hpp"

namespace penstock::proto_link {

// Watches the certificates of one link. Its owner calls look() at next_look(). At most one Renewal runs at a time. The
// class is not thread-safe.
class AccessWatch {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // `log` must outlive the watch.
  AccessWatch(proto_access::Credentials credentials, std::string address, spdlog::logger& log);

  // Call it before each connection. Returns the random key by which a renewal later names this session. The key is
  // empty without TLS.
  const std::string& begin_session();
  void end_session() { renewal_.reset(); }

  TimePoint next_look() const { return next_look_; }
  // Checks the access file and the scheduler's certificate, and begins a renewal if one is due. Returns an error if the
  // session must end. `first_chain` has the scheduler's certificates from the session's handshake. It is empty within
  // one process.
  absl::Status look(TimePoint now, const std::string& first_chain);

 private:
  void report(TimePoint now, const absl::Status& file, const proto_access::Holder& holder);
  // Returns false if the renewal has failed.
  bool finish_renewal(TimePoint now);

  const proto_access::Credentials credentials_;
  const std::string address_;
  spdlog::logger& log_;
  TimePoint next_look_ = TimePoint::max();
  detail::WarningLimit warnings_{std::chrono::hours(1)};
  detail::WarningLimit renewal_warnings_{std::chrono::hours(1)};
  std::string warning_;  // the last warning
  // This is the serial number of the own certificate at the last look().
  std::string serial_;

  // The remaining members describe the current session.
  std::string key_;
  std::shared_ptr<const proto_access::Access> shown_;  // the access that the scheduler has seen
  std::string scheduler_chain_;
  std::shared_ptr<Renewal> renewal_;
};

}  // namespace penstock::proto_link
