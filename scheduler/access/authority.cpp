// Makes the keys and certificates of a cluster with OpenSSL: a self-signed authority, and the certificates that it
// issues to the scheduler, the workers and the clients.
#include "scheduler/access/authority.hpp"

#include <arpa/inet.h>
#include <openssl/ec.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/access/certificate.hpp"
#include "proto/access/openssl.hpp"
#include "proto/random.hpp"

namespace penstock::scheduler {
namespace {

using proto_access::CertificatePtr;
using proto_access::KeyPtr;

using proto_access::WallTime;

// An authority is valid for ten years.
constexpr std::chrono::seconds kAuthorityLifetime = std::chrono::days(3653);
// A certificate begins this long before it is issued, so that a machine with a slow clock accepts it.
constexpr std::chrono::seconds kClockTolerance = std::chrono::hours(1);

absl::Status openssl_failure() {
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return absl::InternalError(
      absl::StrCat("OpenSSL cannot make a certificate: ", reason != nullptr ? reason : "no reason"));
}

KeyPtr new_key() {
  const proto_access::Owner<EVP_PKEY_CTX, EVP_PKEY_CTX_free> maker(EVP_PKEY_CTX_new_id(EVP_PKEY_EC, nullptr));
  EVP_PKEY* key = nullptr;
  if (maker && EVP_PKEY_keygen_init(maker.get()) == 1 &&
      EVP_PKEY_CTX_set_ec_paramgen_curve_nid(maker.get(), NID_X9_62_prime256v1) == 1) {
    EVP_PKEY_keygen(maker.get(), &key);
  }
  return KeyPtr(key);
}

// Returns the text that `write` writes to an OpenSSL stream (a BIO), or an empty string after a failure.
template <class Write>
std::string written(Write write) {
  const proto_access::BioPtr memory(BIO_new(BIO_s_mem()));
  if (!memory || write(memory.get()) != 1) return "";
  std::string text(BIO_ctrl_pending(memory.get()), '\0');
  BIO_read(memory.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

std::string pem_of(EVP_PKEY* key) {
  return written([&](BIO* to) { return PEM_write_bio_PrivateKey(to, key, nullptr, nullptr, 0, nullptr, nullptr); });
}

// Each field is OpenSSL's number for its kind (a NID), and its text.
using Fields = std::vector<std::pair<int, std::string>>;

// The contents of a certificate that is not signed yet.
struct CertificateTemplate {
  Fields subject;
  Fields extensions;
  WallTime begins;
  WallTime expires;
};

// Returns the signed certificate, or an empty string after a failure. `issuer` is null for a certificate that signs
// itself.
std::string sign(const CertificateTemplate& draft, EVP_PKEY* key, X509* issuer, EVP_PKEY* issuer_key) {
  const CertificatePtr owner(X509_new());
  X509* const made = owner.get();
  if (made == nullptr) return "";
  if (issuer == nullptr) issuer = made;
  // The value 2 means X.509 version 3. The serial number is random, positive, and always 63 bits long.
  bool ok = X509_set_version(made, 2) == 1 && X509_set_pubkey(made, key) == 1 &&
            ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), proto_random::number() >> 1U | 1ULL << 62U) == 1 &&
            ASN1_TIME_set(X509_getm_notBefore(made), draft.begins.time_since_epoch().count()) != nullptr &&
            ASN1_TIME_set(X509_getm_notAfter(made), draft.expires.time_since_epoch().count()) != nullptr;
  for (const auto& [kind, text] : draft.subject) {
    const std::vector<unsigned char> bytes(text.begin(), text.end());
    ok = ok && X509_NAME_add_entry_by_NID(X509_get_subject_name(made), kind, MBSTRING_UTF8, bytes.data(),
                                          static_cast<int>(bytes.size()), -1, 0) == 1;
  }
  ok = ok && X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1;
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  for (const auto& [kind, text] : draft.extensions) {
    const proto_access::Owner<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_conf_nid(nullptr, &context, kind, text.c_str()));
    ok = ok && extension && X509_add_ext(made, extension.get(), -1) == 1;
  }
  if (!ok || X509_sign(made, issuer_key, EVP_sha256()) <= 0) return "";
  return written([&](BIO* to) { return PEM_write_bio_X509(to, made); });
}

// The name depends on the key, so that messages can tell two authorities apart.
std::string authority_name(EVP_PKEY* key) {
  const std::string published = written([&](BIO* to) { return i2d_PUBKEY_bio(to, key); });
  return "Penstock authority " +
         absl::BytesToHexString(published.substr(std::max<std::size_t>(published.size(), 4) - 4));
}

// Returns the hosts in OpenSSL's syntax, such as "IP:10.0.0.1,DNS:node1".
std::string alternative_names(const std::set<std::string>& hosts) {
  std::string list;
  for (const std::string& host : hosts) {
    in6_addr bytes{};
    const bool is_address =
        inet_pton(AF_INET, host.c_str(), &bytes) == 1 || inet_pton(AF_INET6, host.c_str(), &bytes) == 1;
    absl::StrAppend(&list, list.empty() ? "" : ",", is_address ? "IP:" : "DNS:", host);
  }
  return list;
}

}  // namespace

absl::StatusOr<Authority> Authority::create(std::string key) {
  const KeyPtr secret = key.empty() ? new_key() : proto_access::read_key(key);
  if (!secret) return key.empty() ? openssl_failure() : absl::InvalidArgumentError("the authority's key is damaged");
  const WallTime now = proto_access::wall_now();
  const CertificateTemplate draft{.subject = {{NID_commonName, authority_name(secret.get())}},
                                  .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                                                 {NID_key_usage, "critical,keyCertSign,cRLSign"},
                                                 {NID_subject_key_identifier, "hash"}},
                                  .begins = now - kClockTolerance,
                                  .expires = now + kAuthorityLifetime};
  Authority made{sign(draft, secret.get(), nullptr, secret.get()), key.empty() ? pem_of(secret.get()) : std::move(key)};
  if (made.certificate.empty() || made.key.empty()) return openssl_failure();
  return made;
}

bool Authority::is_own() const {
  // Only create() gives a certificate the name that authority_name() derives from its key.
  const std::vector<CertificatePtr> own = proto_access::read_certificates(certificate);
  const KeyPtr secret = proto_access::read_key(key);
  std::array<char, 100> name{};
  return own.size() == 1 && secret &&
         X509_NAME_get_text_by_NID(X509_get_subject_name(own.front().get()), NID_commonName, name.data(), name.size()) >
             0 &&
         authority_name(secret.get()) == name.data();
}

absl::StatusOr<proto_access::Access> Authority::issue(const CertificateRequest& request) const {
  if (const absl::Status status = proto_access::check_key(certificate, key); !status.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("the authority cannot be used: ", status.message()));
  }
  // The subject carries the name and the role. All roles but the client may also accept connections.
  const bool is_client = request.role == proto_access::Role::kClient;
  CertificateTemplate draft{
      .subject = {{NID_organizationalUnitName, std::string(proto_access::kRolePrefix) + name_of(request.role)},
                  {NID_commonName, request.name}},
      .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                     {NID_key_usage, "critical,digitalSignature"},
                     {NID_ext_key_usage, is_client ? "clientAuth" : "clientAuth,serverAuth"},
                     {NID_subject_key_identifier, "hash"},
                     {NID_authority_key_identifier, "keyid,issuer"}},
      .begins = request.now - std::min(kClockTolerance, request.lifetime / 10),
      .expires = request.now + request.lifetime};
  if (request.generation > 0) draft.subject.emplace_back(NID_generationQualifier, std::to_string(request.generation));
  if (!request.hosts.empty()) draft.extensions.emplace_back(NID_subject_alt_name, alternative_names(request.hosts));
  const KeyPtr secret = new_key();
  if (!secret) return openssl_failure();
  proto_access::Access access{
      .address = "",
      .authority = certificate,
      .certificate = sign(draft, secret.get(), proto_access::read_certificates(certificate).front().get(),
                          proto_access::read_key(key).get()),
      .key = pem_of(secret.get())};
  if (access.certificate.empty() || access.key.empty()) return openssl_failure();
  // The check proves that peers will accept the certificate, and reads its name, role and dates.
  auto holder = proto_access::verify(access.certificate, certificate, proto_access::Use::kConnects);
  if (!holder.ok()) return holder.status();
  access.holder = *std::move(holder);
  return access;
}

std::chrono::seconds requested_lifetime(const proto_access::Holder& holder) {
  // issue() adds up to a tenth of the requested lifetime, which is an eleventh of the sum.
  return holder.lifetime - std::min(kClockTolerance, holder.lifetime / 11);
}

std::set<std::string> hosts_in(const std::string& certificate) {
  std::set<std::string> hosts;
  const std::vector<CertificatePtr> chain = proto_access::read_certificates(certificate);
  if (chain.empty()) return hosts;
  const proto_access::Owner<GENERAL_NAMES, GENERAL_NAMES_free> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(chain.front().get(), NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int kind = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &kind);
    if (kind != GEN_DNS && kind != GEN_IPADD) continue;
    const unsigned char* const bytes = ASN1_STRING_get0_data(static_cast<const ASN1_STRING*>(value));
    const int size = ASN1_STRING_length(static_cast<const ASN1_STRING*>(value));
    std::array<char, INET6_ADDRSTRLEN> address{};
    if (kind == GEN_DNS) {
      hosts.emplace(bytes, bytes + size);
    } else if (size == 4 || size == 16) {
      hosts.emplace(inet_ntop(size == 4 ? AF_INET : AF_INET6, bytes, address.data(), address.size()));
    }
  }
  return hosts;
}

}  // namespace penstock::scheduler
