// Checks the bearer token in the HTTP header Authorization (RFC 6750), with which the connectors for HTTP and WebSocket
// authenticate their clients.
#pragma once

#include <string>
#include <string_view>

namespace penstock::net {

// Throws Error if the header cannot hold the token. `call`, such as "to_websocket", begins the message.
void check_bearer_token(const char* call, std::string_view token);

// Returns whether the value of the header has the token, or the token is empty. The time of the comparison does not
// depend on where they differ.
bool is_authorized(std::string_view authorization, std::string_view token);

// Returns the value of the header WWW-Authenticate for a request that was not authorized.
std::string challenge_for(std::string_view authorization);

}  // namespace penstock::net
