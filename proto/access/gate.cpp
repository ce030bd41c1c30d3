// Finds out who calls a server, from the caller's certificate or from the cluster's token, and refuses all other
// callers with a message that says why.
#include "proto/access/gate.hpp"

#include <grpc/grpc_security_constants.h>

#include <memory>

#include "absl/strings/str_cat.h"
#include "proto/access/certificate.hpp"
#include "proto/link/token.hpp"

namespace penstock::proto_access {
namespace {

// These limits on the number and the size of cached chains keep strangers from filling the memory.
constexpr std::size_t kMaxKnownChains = 1024;
constexpr std::size_t kMaxChainBytes = 32 << 10;

bool is_of_another_user(const grpc::AuthContext* peer) {
  if (peer == nullptr) return false;
  const auto kinds = peer->FindPropertyValues(GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME);
  return !kinds.empty() && kinds.front() == "local";
}

}  // namespace

// These credentials change no byte of a connection, but its calls have the security type "local".
std::shared_ptr<grpc::ServerCredentials> Gate::mark_for_other_users() {
  return grpc::experimental::LocalServerCredentials(LOCAL_TCP);
}

absl::StatusOr<Caller> Gate::identify(const grpc::ServerContextBase& call) {
  if (!own_.has_secret() && is_of_another_user(call.auth_context().get())) {
    return absl::UnauthenticatedError(
        "the cluster has no token or access folder, so it accepts only the user who has started it. Start a "
        "scheduler of your own with another --port. To share a cluster, give all its processes the same "
        "PENSTOCK_TOKEN");
  }
  const std::string chain = own_.uses_tls() ? chain_of(call.auth_context().get()) : "";
  if (chain.empty()) {
    if (own_.uses_tls() && own_.token().empty()) {
      return absl::UnauthenticatedError(
          "the cluster accepts only TLS with a certificate, but this connection has none. Pass an access file with "
          "--access or PENSTOCK_ACCESS");
    }
    // The default Caller is an admin without a certificate.
    if (proto_token::is_shown(call, own_.token())) return Caller();
    return absl::UnauthenticatedError("the token is missing or wrong: set PENSTOCK_TOKEN to the scheduler's token");
  }
  return identify(chain);
}

absl::StatusOr<Caller> Gate::identify(const std::string& chain) {
  std::shared_ptr<const Access> own = own_.access();
  absl::StatusOr<Holder> holder = verified(chain, *own);
  if (!holder.ok()) return absl::UnauthenticatedError(holder.status().message());
  if (own_.has_revoked(*holder)) {
    return absl::PermissionDeniedError(
        absl::StrCat(holder->in_words(), " was revoked. Ask the administrator of the cluster for a new access file"));
  }
  const std::string clock = own->holder.role == Role::kScheduler ? "the scheduler" : "the worker";
  if (absl::Status dates = check_dates(*holder, wall_now(), clock); !dates.ok()) return dates;
  return Caller{*std::move(holder), chain, std::move(own)};
}

bool Gate::doubts(const Caller& caller) const {
  return !caller.chain.empty() &&
         (caller.verifier != own_.access() || own_.has_revoked(caller.holder) || wall_now() > caller.holder.expires);
}

// Returns the cached verdict on the chain, or verifies it. The cache is emptied when it is full or the authority
// changes.
absl::StatusOr<Holder> Gate::verified(const std::string& chain, const Access& own) {
  if (chain.size() > kMaxChainBytes) return absl::InvalidArgumentError("the certificates are larger than 32 KiB");
  const detail::MutexLock lock(mutex_);
  if (known_.size() >= kMaxKnownChains || authority_ != own.authority) {
    known_.clear();
    authority_ = own.authority;
  }
  const WallTime now = wall_now();
  const auto [found, is_new] = known_.try_emplace(chain);
  Verdict& verdict = found->second;
  // A cached chain may be out of date only because the authority's certificate has expired, and a renewed one may be
  // valid now. So such a chain is verified again, at most once a second.
  const bool is_stale = verdict.holder.ok() && verdict.at != now && !check_dates(*verdict.holder, now, "").ok();
  if (is_new || is_stale) verdict = {verify(chain, authority_, Use::kConnects), now};
  return verdict.holder;
}

}  // namespace penstock::proto_access
