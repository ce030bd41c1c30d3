// Decides who has made a call, from its certificate or its token.
#pragma once

#include <grpcpp/grpcpp.h>

#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "penstock/detail/mutex.hpp"
#include "proto/access/credentials.hpp"
#include "proto/access/holder.hpp"

namespace penstock::proto_access {

// Has a name once for each time that it was revoked.
using Revoked = std::multiset<std::string>;

inline bool is_revoked(const Holder& holder, const Revoked& revoked) {
  return holder.has_certificate() && holder.generation < revoked.count(holder.name);
}

// Thread-safe.
class Gate {
 public:
  explicit Gate(Credentials own) : own_(std::move(own)) {}

  // A caller with the token is an admin, and so is every caller if there is neither a token nor TLS. Errors:
  // PERMISSION_DENIED for a revoked certificate, and otherwise UNAUTHENTICATED.
  absl::StatusOr<Holder> identify(const grpc::ServerContextBase& call);

  void set_revoked(Revoked names);
  bool is_revoked(const Holder& holder) const;

 private:
  absl::StatusOr<Holder> verified(const std::string& chain);

  const Credentials own_;
  mutable detail::Mutex mutex_;
  Revoked revoked_ PENSTOCK_GUARDED_BY(mutex_);
  // Verifying takes longer than reading a stored value, so its results are kept, by chain.
  std::map<std::string, Holder> known_ PENSTOCK_GUARDED_BY(mutex_);
  std::string authority_ PENSTOCK_GUARDED_BY(mutex_);  // of `known_`
};

}  // namespace penstock::proto_access
