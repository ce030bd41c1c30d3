// Turns the error codes and alerts of OpenSSL into messages that say why a TLS connection has failed, and what the user
// can do about it.
#pragma once

#include <openssl/types.h>

#include <string>

#include "runtime/connectors/tls/tls_context.hpp"

namespace penstock::connectors {

inline constexpr const char* kServerWithoutTls = "the server does not use TLS on this port";
inline constexpr const char* kClosedInHandshake =
    "the server closed the connection during the TLS handshake; it may not use TLS on this port";
inline constexpr const char* kSilentInHandshake =
    "the server did not finish the TLS handshake in time; it may not use TLS on this port";

// Returns the first entry in this thread's error queue of OpenSSL.
std::string openssl_reason();

// Explains an operation that has failed with SSL_ERROR_SSL. Call it immediately afterwards, because it reads the error
// queue.
std::string explain_failure(const TlsContext::Settings& settings, const SSL* ssl);

// Explains an error code of X509_verify_cert().
std::string explain_certificate(const TlsContext::Settings& settings, long result);

// Explains a fatal alert that the peer has sent.
std::string explain_alert(const TlsContext::Settings& settings, int alert);

}  // namespace penstock::connectors
