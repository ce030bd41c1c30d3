// Checks that a peer's certificate belongs to the cluster, and finds out its *holder*: the name and the role, such as
// client or worker (holder.hpp). Both sides of a TLS connection use these functions, and so does the reader of access
// files. All texts are PEM. A *chain* is the holder's certificate, followed by any intermediate ones. The *authority*
// is the certificate that the cluster trusts to sign the others.
//
// gRPC reports every bad certificate as a failed handshake, without the reason. So Penstock lets gRPC check only that a
// peer has the key of its certificate, and these functions check the rest. Host names do not matter, because the role
// says who a server is.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/access/holder.hpp"

namespace penstock::proto_access {

// Says for which side of a connection a certificate must be valid: the TLS client or the TLS server.
enum class Use : std::uint8_t { kConnects, kListens };

// Returns the holder of the chain, and verifies nothing. Fails if the certificate has no name or no role.
absl::StatusOr<Holder> holder_of(std::string_view chain);

// Checks the signatures and the purpose of the chain, but not its dates. `authority` may have several certificates, and
// they need not be roots. If several chains are possible, it prefers one that is valid now.
absl::StatusOr<Holder> verify(std::string_view chain, std::string_view authority, Use use);

// Checks that the certificate is valid at `now`. For the message, `clock` names the machine that has told the time,
// such as "this machine".
absl::Status check_dates(const Holder& holder, WallTime now, std::string_view clock);

// Checks that `key` is the private key of the first certificate of the chain.
absl::Status check_key(std::string_view chain, std::string_view key);
// Checks that a handshake can use the key.
absl::Status check_kind_of_key(std::string_view key);

}  // namespace penstock::proto_access
