// Loads the certificates and sets the rules for the TLS connections of one connector. The connectors for TCP, HTTP,
// WebSocket and MQTT share this code, so their option `tls` behaves alike.
#pragma once

#include <openssl/types.h>

#include <chrono>
#include <memory>
#include <string>

#include "penstock/connectors/tls.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock::connectors {

struct FreeTls {
  void operator()(SSL_CTX* context) const;
  void operator()(SSL* ssl) const;
};
using SslContext = std::unique_ptr<SSL_CTX, FreeTls>;
using Ssl = std::unique_ptr<SSL, FreeTls>;

// Returns a context that trusts no authority and has no certificate.
SslContext blank_context();

bool asks_for_tls(const TlsClientOptions& options);

// Owns the OpenSSL context from which a connector makes its connections. It reads the files again when they change, so
// a certificate can be renewed without a restart. If the new files are unusable, it warns and keeps the previous ones.
// The class is thread-safe.
class TlsContext {
 public:
  // Holds the checked options of a client or a server. An *authority* is a certificate authority that may sign the
  // peer's certificate. The certificate and the key are this side's own.
  struct Settings {
    std::string call;  // begins messages: "to_tcp()"
    bool is_server = false;
    bool verifies = false;  // whether the peer needs a trusted certificate
    std::string authority_file;
    std::string certificate_file;
    std::string key_file;
    std::string host_name;  // of the server, if this is a client
    std::string alpn;
  };

  // These two functions return null if the options do not ask for TLS. They throw Error for invalid options and files.
  static std::shared_ptr<TlsContext> of_client(std::string call, const TlsClientOptions& options,
                                               const std::string& host);
  static std::shared_ptr<TlsContext> of_server(std::string call, const TlsServerOptions& options);

  explicit TlsContext(Settings settings);

  const Settings& settings() const { return settings_; }
  // Returns the state for a new connection. Throws std::bad_alloc.
  Ssl make_connection();
  // Applies the certificates and rules to a connection that has sent nothing yet, and that another context may have
  // made. Returns false if that fails.
  bool adopt(SSL* ssl);
  // Reads the files again if they have changed, and returns the context for new connections.
  SslContext current();

 private:
  // Loads the files, and uses them if they work. Returns a warning, or an empty string.
  std::string reload() PENSTOCK_REQUIRES(mutex_);
  // Loads only the authorities, and keeps the certificate and the key. Returns false if the authorities cannot be used.
  bool reload_authorities() PENSTOCK_REQUIRES(mutex_);

  const Settings settings_;
  detail::Mutex mutex_;
  std::string versions_ PENSTOCK_GUARDED_BY(mutex_);           // version_of() all files, when they were last read
  std::string authority_version_ PENSTOCK_GUARDED_BY(mutex_);  // version_of() the authorities in use
  bool has_mark_ PENSTOCK_GUARDED_BY(mutex_) = false;          // a file in use has a misplaced byte order mark
  SslContext context_ PENSTOCK_GUARDED_BY(mutex_);
  std::string problem_ PENSTOCK_GUARDED_BY(mutex_);  // why the files were not used
  std::chrono::steady_clock::time_point retry_at_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::connectors
