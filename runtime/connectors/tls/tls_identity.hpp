// Checks the new certificate and key of a connector before they replace those that work. So a bad renewal does not lock
// the peers out.
#pragma once

#include <openssl/types.h>

#include <string>

namespace penstock::connectors {

// Returns why peers would refuse the certificate of `next`, although they accept that of `current`. Otherwise returns
// an empty string. The text follows the name of the certificate's file.
std::string objection_to(SSL_CTX* next, SSL_CTX* current, bool is_server);

}  // namespace penstock::connectors
