// Finds the addresses at which other machines can reach this one.
//
// A process must name such an address in several places. For example, a worker tells where other workers can fetch its
// values, and the scheduler's certificate lists the hosts for which it is valid.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace penstock::proto_address {

// Returns the address that this machine uses to reach `address` (host:port), in gRPC's notation: "10.0.0.7" or "[::1]".
// For "unix:..." and an empty address, returns the loopback address. Sends nothing, but may block for a name lookup.
// Returns UNAVAILABLE if the host is unknown or there is no route to it.
absl::StatusOr<std::string> local_address_towards(const std::string& address);

// Returns up to 16 IPv4 addresses of this machine without loopback, the one of the default route first.
std::vector<std::string> own_hosts();

// Whether the host is this machine's loopback. It accepts IPv6 addresses with and without brackets.
inline bool is_loopback(const std::string& host) {
  return host == "localhost" || host == "::1" || host == "[::1]" || host.starts_with("127.") ||
         host.starts_with("::ffff:127.") || host.starts_with("[::ffff:127.");
}

}  // namespace penstock::proto_address
