// Keeps the credentials of the process, and renews them.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "penstock/detail/mutex.hpp"
#include "runtime/s3/credential_services.hpp"

namespace penstock::detail::s3 {

// One caller at a time fetches credentials, on its own thread. The others continue with the old ones while these are
// valid, and otherwise wait for its result. The times are those of the wall clock, which also runs during a suspend.
class CredentialCache {
 public:
  CredentialCache(const Settings& settings, Http& http) : settings_(settings), http_(http) {}

  // Throws like find_credentials(), but only if there are no valid credentials.
  std::shared_ptr<const Credentials> get(const std::stop_token& stop);
  // Drops credentials that the server has refused, unless they are already replaced.
  void forget(const std::shared_ptr<const Credentials>& refused);

 private:
  bool is_valid() const PENSTOCK_REQUIRES(mutex_);
  void keep(Credentials fresh) PENSTOCK_REQUIRES(mutex_);

  const Settings& settings_;
  Http& http_;
  Mutex mutex_;
  std::condition_variable_any fetched_;
  std::shared_ptr<const Credentials> current_ PENSTOCK_GUARDED_BY(mutex_);
  std::int64_t renew_at_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  bool is_fetching_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::uint64_t fetches_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  // The waiting callers share an outage of the last fetch, so that their timeouts do not add up.
  std::optional<std::string> outage_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail::s3
