// A connector reads its certificate and key again when their files change. TlsContext uses this check before the new
// ones replace those that work, so that a bad renewal, such as an expired certificate, does not lock the peers out.
#pragma once

#include <openssl/types.h>

#include <string>

namespace penstock::connectors {

// Returns why peers would refuse the certificate of `next`, although they accept that of `current`. Otherwise it
// returns an empty string. The text, such as "has expired", continues a sentence that begins with the name of the
// certificate's file.
std::string objection_to(SSL_CTX* next, SSL_CTX* current, bool is_server);

}  // namespace penstock::connectors
