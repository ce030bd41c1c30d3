#include "proto/access/gate.hpp"

#include <grpc/grpc_security_constants.h>

#include <memory>

#include "absl/strings/str_cat.h"
#include "proto/access/certificate.hpp"
#include "proto/link/token.hpp"

namespace penstock::proto_access {
namespace {

constexpr std::size_t kMaxKnownChains = 1024;
constexpr std::size_t kMaxChainBytes = 32 << 10;

// The first certificate is the one whose key the peer has used in the handshake.
std::string chain_of(const grpc::ServerContextBase& call) {
  const std::shared_ptr<const grpc::AuthContext> peer = call.auth_context();
  if (!peer) return "";
  std::string chain;
  for (const char* part : {GRPC_X509_PEM_CERT_PROPERTY_NAME, GRPC_X509_PEM_CERT_CHAIN_PROPERTY_NAME}) {
    for (const grpc::string_ref& pem : peer->FindPropertyValues(part)) chain.append(pem.data(), pem.size());
    if (chain.empty()) break;
  }
  return chain;
}

}  // namespace

absl::StatusOr<Holder> Gate::identify(const grpc::ServerContextBase& call) {
  const std::string chain = own_.uses_tls() ? chain_of(call) : "";
  if (chain.empty()) {
    if (own_.uses_tls() && own_.token().empty()) {
      return absl::UnauthenticatedError(
          "the cluster accepts only TLS with a certificate, but this connection has none. Pass an access file with "
          "--access or PENSTOCK_ACCESS");
    }
    if (proto_token::is_shown(call, own_.token())) return Holder();
    return absl::UnauthenticatedError("the token is missing or wrong: set PENSTOCK_TOKEN to the scheduler's token");
  }
  absl::StatusOr<Holder> holder = verified(chain);
  if (!holder.ok()) return absl::UnauthenticatedError(holder.status().message());
  if (own_.has_revoked(*holder)) {
    return absl::PermissionDeniedError(
        absl::StrCat(holder->in_words(), " was revoked. Ask the administrator of the cluster for a new access file"));
  }
  const std::string clock = own_.access()->holder.role == Role::kScheduler ? "the scheduler" : "the worker";
  if (absl::Status dates = check_dates(*holder, wall_now(), clock); !dates.ok()) return dates;
  return holder;
}

absl::StatusOr<Holder> Gate::verified(const std::string& chain) {
  if (chain.size() > kMaxChainBytes) return absl::InvalidArgumentError("the certificates are larger than 32 KiB");
  const std::shared_ptr<const Access> own = own_.access();
  const detail::MutexLock lock(mutex_);
  if (known_.size() >= kMaxKnownChains || authority_ != own->authority) {
    known_.clear();
    authority_ = own->authority;
  }
  if (const auto found = known_.find(chain); found != known_.end()) return found->second;
  return known_.emplace(chain, verify(chain, authority_, Use::kConnects)).first->second;
}

}  // namespace penstock::proto_access
