// Without a secret, a process trusts only its own user, the *owner*. Any user of a machine can connect to a port on
// loopback, or listen on one. So these functions ask the kernel who has the other end of a TCP connection.
#pragma once

#include <sys/types.h>

#include <string>

#include "absl/status/statusor.h"

namespace penstock::proto_access {

// Returns the user who has the other end of a connected TCP socket. Errors:
// - NOT_FOUND: the other end is on another machine or in another network namespace, or the system does not tell.
// - UNAVAILABLE: the other end is closed, or this process has no free descriptor.
absl::StatusOr<uid_t> user_of_peer(int socket);

// Returns whether the other end of the socket certainly belongs to the user of this process.
bool is_from_owner(int socket);

// Checks the connections of this process to a server that has answered. `server` has the form "127.0.0.1:8786" or
// "::1:8786". The server may belong to the owner, or to root, who publishes the ports of containers. It may also be on
// another machine. Errors:
// - PERMISSION_DENIED: it belongs to another user of this machine.
// - UNAVAILABLE: as above. A new connection may succeed.
absl::Status check_user_of_server(const std::string& server);

}  // namespace penstock::proto_access
