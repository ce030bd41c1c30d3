// The certificate authorities that TLS trusts.
#pragma once

#include <curl/curl.h>
#include <openssl/x509_vfy.h>

#include <memory>
#include <string>

#include "penstock/detail/mutex.hpp"

namespace penstock::detail::s3 {

// Loads the certificates once for all connections. libcurl would parse them for each one, which takes much longer than
// the handshake. It is thread-safe.
class Authorities {
 public:
  // An empty path stands for the certificates of the system.
  explicit Authorities(std::string bundle) : bundle_(std::move(bundle)) {}

  // Sets the options of a handle. Throws Error if the bundle cannot be loaded.
  void apply_to(CURL* handle);

 private:
  using Store = std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)>;
  Store load() const;

  const std::string bundle_;
  Mutex mutex_;
  Store store_ PENSTOCK_GUARDED_BY(mutex_){nullptr, X509_STORE_free};
};

}  // namespace penstock::detail::s3
