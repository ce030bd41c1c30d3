// Finds the address at which other machines can reach this one.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace penstock::worker {

// Returns the address that this machine uses to reach `address` (host:port), in gRPC's notation: "10.0.0.7" or "[::1]".
// For "unix:..." and an empty address, returns the loopback address. Sends nothing, but may block for a name lookup.
// Returns UNAVAILABLE if the host is unknown or there is no route to it.
absl::StatusOr<std::string> local_address_towards(const std::string& address);

}  // namespace penstock::worker
