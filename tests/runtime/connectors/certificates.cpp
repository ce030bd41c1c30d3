#include "tests/runtime/connectors/certificates.hpp"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <atomic>
#include <filesystem>
#include <functional>
#include <stdexcept>

namespace penstock::testing {
namespace {

void need_success(bool success) {
  if (!success) throw std::runtime_error("OpenSSL cannot make a certificate for the test");
}

std::shared_ptr<EVP_PKEY> make_key(const char* curve = "P-256") {
  return {EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", curve), EVP_PKEY_free};
}

std::shared_ptr<X509> unsigned_certificate(const std::string& name, EVP_PKEY* key, int last_day, long shift = 0) {
  static std::atomic<long> serial = 0;
  constexpr long kDay = 24L * 60 * 60;
  std::shared_ptr<X509> certificate(X509_new(), X509_free);
  X509* const raw = certificate.get();
  X509_set_version(raw, X509_VERSION_3);
  ASN1_INTEGER_set(X509_get_serialNumber(raw), ++serial);
  X509_gmtime_adj(X509_getm_notBefore(raw), -10 * kDay + shift);
  X509_gmtime_adj(X509_getm_notAfter(raw), last_day * kDay + shift);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(raw), "CN", MBSTRING_ASC,
                             reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
  need_success(X509_set_pubkey(raw, key) == 1);
  return certificate;
}

void extend(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context = {};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str());
  need_success(extension != nullptr && X509_add_ext(certificate, extension, -1) == 1);
  X509_EXTENSION_free(extension);
}

void sign(X509* certificate, X509* issuer, EVP_PKEY* key) {
  X509_set_issuer_name(certificate, X509_get_subject_name(issuer));
  need_success(X509_sign(certificate, key, EVP_sha256()) > 0);
}

// Replaces the file in one step, because a server may read it at any time.
void write_pem(const std::string& path, const std::function<int(BIO*)>& write) {
  BIO* const file = BIO_new_file((path + ".new").c_str(), "w");
  need_success(file != nullptr && write(file) == 1);
  BIO_free(file);
  std::filesystem::permissions(path + ".new", std::filesystem::perms(0600));
  std::filesystem::rename(path + ".new", path);
}

}  // namespace

TestAuthority::TestAuthority(const TestAuthority* parent)
    : key_(make_key()),
      certificate_(unsigned_certificate(std::filesystem::path(folder_.string()).filename(), key_.get(), 1)) {
  X509* const own = certificate_.get();
  extend(own, own, NID_basic_constraints, "critical,CA:TRUE");
  extend(own, own, NID_key_usage, "critical,keyCertSign");
  extend(own, own, NID_subject_key_identifier, "hash");
  const TestAuthority& issuer = parent != nullptr ? *parent : *this;
  sign(own, issuer.certificate_.get(), issuer.key_.get());
  write_pem(file(), [own](BIO* out) { return PEM_write_bio_X509(out, own); });
}

CertificateFiles TestAuthority::issue(const std::string& name, const CertificateOptions& options) const {
  const auto key = make_key(options.curve.c_str());
  const auto certificate = unsigned_certificate(name, key.get(), options.last_day, options.shift.count());
  if (!options.usage.empty()) extend(certificate.get(), certificate_.get(), NID_ext_key_usage, options.usage);
  extend(certificate.get(), certificate_.get(), NID_subject_alt_name, options.names);
  extend(certificate.get(), certificate_.get(), NID_authority_key_identifier, "keyid");
  sign(certificate.get(), certificate_.get(), key_.get());
  CertificateFiles files{folder_ / (name + ".pem"), folder_ / (name + ".key")};
  write_pem(files.certificate, [&](BIO* out) { return PEM_write_bio_X509(out, certificate.get()); });
  write_pem(files.key, [&](BIO* out) {
    const EVP_CIPHER* const cipher = options.password.empty() ? nullptr : EVP_aes_128_cbc();
    return PEM_write_bio_PKCS8PrivateKey(out, key.get(), cipher, options.password.data(),
                                         static_cast<int>(options.password.size()), nullptr, nullptr);
  });
  return files;
}

}  // namespace penstock::testing
