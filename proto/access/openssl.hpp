// Smart pointers for the objects of OpenSSL, and functions that read them from PEM.
#pragma once

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string_view>
#include <vector>

namespace penstock::proto_access {

template <auto kFree>
struct Freer {
  void operator()(auto* object) const { kFree(object); }
};
template <class T, auto kFree>
using Owner = std::unique_ptr<T, Freer<kFree>>;

using BioPtr = Owner<BIO, BIO_free>;
using CertificatePtr = Owner<X509, X509_free>;
using KeyPtr = Owner<EVP_PKEY, EVP_PKEY_free>;

inline BioPtr reader_of(std::string_view text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// Refuses to give a password. Without this callback, OpenSSL would ask on the terminal.
inline int no_password(char* /*buffer*/, int /*size*/, int /*writes*/, void* /*data*/) { return -1; }

// These functions clear OpenSSL's errors, because gRPC would take them for those of its connection on this thread.
inline std::vector<CertificatePtr> read_certificates(std::string_view pem) {
  std::vector<CertificatePtr> all;
  const BioPtr reader = reader_of(pem);
  while (X509* const next = PEM_read_bio_X509(reader.get(), nullptr, no_password, nullptr)) all.emplace_back(next);
  ERR_clear_error();
  return all;
}

inline KeyPtr read_key(std::string_view pem) {
  KeyPtr key(PEM_read_bio_PrivateKey(reader_of(pem).get(), nullptr, no_password, nullptr));
  ERR_clear_error();
  return key;
}

}  // namespace penstock::proto_access
