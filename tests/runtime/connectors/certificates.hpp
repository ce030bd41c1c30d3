// Makes authorities and certificates for tests, in temporary folders.
#pragma once

#include <openssl/types.h>

#include <chrono>
#include <memory>
#include <string>

#include "penstock/connectors/tls.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock::testing {

struct CertificateOptions {
  std::string names = "DNS:localhost,IP:127.0.0.1";
  int last_day = 1;               // counted from today; a negative number makes an expired certificate
  std::string password;           // encrypts the key
  std::chrono::seconds shift{0};  // moves both dates
  std::string usage = {};         // the extended key usage, such as "clientAuth"
  std::string curve = "P-256";
};

struct CertificateFiles {
  std::string certificate;
  std::string key;

  TlsServerOptions server() const { return {.certificate_file = certificate, .key_file = key}; }
};

class TestAuthority {
 public:
  // With a parent, it is an intermediate authority. Its certificates lack the chain.
  explicit TestAuthority(const TestAuthority* parent);
  TestAuthority() : TestAuthority(nullptr) {}

  std::string file() const { return folder_ / "authority.pem"; }
  // Writes NAME.pem and NAME.key. It replaces earlier files of that name.
  CertificateFiles issue(const std::string& name, const CertificateOptions& options = {}) const;

 private:
  TempFolder folder_;
  std::shared_ptr<EVP_PKEY> key_;
  std::shared_ptr<X509> certificate_;
};

}  // namespace penstock::testing
