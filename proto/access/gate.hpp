// A server must know who calls it before it can decide what the caller may do. The Gate finds the caller's name and
// role from its certificate, or checks the cluster's shared secret, the *token*. It refuses all other callers with a
// message that says why. GuardedServer (proto/link/guarded_server.hpp) asks it for each call. A *chain* is the PEM text
// of the caller's certificates. This gate has nothing to do with the gate of scatter().
#pragma once

#include <grpcpp/grpcpp.h>

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "penstock/detail/mutex.hpp"
#include "proto/access/credentials.hpp"
#include "proto/access/holder.hpp"

namespace penstock::proto_access {

// A peer whose call was accepted.
struct Caller {
  Holder holder;
  std::string chain = {};                       // empty without a certificate
  std::shared_ptr<const Access> verifier = {};  // has the authority that has accepted the chain
};

// Identifies the callers of one server. It caches the verification of each chain, but checks dates and revocations at
// every call. Thread-safe.
class Gate {
 public:
  explicit Gate(Credentials own) : own_(std::move(own)) {}

  // Returns credentials that only mark a plain connection as that of another user. The gate refuses its calls, and need
  // not ask the kernel for each of them.
  static std::shared_ptr<grpc::ServerCredentials> mark_for_other_users();

  // A caller with the token is an admin. If there is neither a token nor TLS, so is every caller without that mark.
  // Errors: PERMISSION_DENIED for a revoked certificate, and otherwise UNAUTHENTICATED.
  absl::StatusOr<Caller> identify(const grpc::ServerContextBase& call);
  // Identifies a caller by the certificates of its call, with the same errors.
  absl::StatusOr<Caller> identify(const std::string& chain);
  // Returns whether identify() may now give another answer for this caller, because the access file has changed, or the
  // certificate was revoked or has expired. It is fast, so a server can ask it regularly for all open calls.
  bool doubts(const Caller& caller) const;

 private:
  struct Verdict {
    absl::StatusOr<Holder> holder;
    WallTime at;
  };

  absl::StatusOr<Holder> verified(const std::string& chain, const Access& own);

  const Credentials own_;
  detail::Mutex mutex_;
  // Verifying takes long, and a peer can make many calls on one connection. So the results are kept, by chain.
  std::map<std::string, Verdict> known_ PENSTOCK_GUARDED_BY(mutex_);
  std::string authority_ PENSTOCK_GUARDED_BY(mutex_);  // the authority that has verified `known_`
};

}  // namespace penstock::proto_access
