// Uses OpenSSL to read a peer's name and role from its certificate, and to check that the cluster's authority has
// signed it. Each refusal says what is wrong, which gRPC's own check does not.
#include "proto/access/certificate.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <functional>
#include <span>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/access/openssl.hpp"
#include "proto/text.hpp"

namespace penstock::proto_access {
namespace {

// Names and serial numbers come from peers and appear in logs, so they are cut to these sizes.
constexpr std::size_t kMaxAttributeBytes = 200;
constexpr std::size_t kMaxSerialBytes = 20;

// Other threads may still free a connection while the process exits, so OpenSSL must not free its tables then. This
// works only before the first use of OpenSSL.
[[maybe_unused]] const int kOutlivesExit = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

// Returns all values of one kind of attribute in a name, such as all its common names (CN).
std::vector<std::string> attributes(const X509_NAME* name, int kind) {
  std::vector<std::string> values;
  for (int at = X509_NAME_get_index_by_NID(name, kind, -1); at >= 0; at = X509_NAME_get_index_by_NID(name, kind, at)) {
    unsigned char* text = nullptr;
    const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
    if (size > 0) values.emplace_back(proto_text::beginning(std::string(text, text + size), kMaxAttributeBytes));
    OPENSSL_free(text);
  }
  return values;
}

std::string common_name(const X509_NAME* name) {
  const std::vector<std::string> names = attributes(name, NID_commonName);
  return names.empty() ? "" : names.back();
}

WallTime time_of(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? WallTime(std::chrono::seconds(timegm(&parts))) : WallTime();
}

// Shortens the holder's time of validity to that of this certificate, because a chain is valid only while all its
// certificates are.
void narrow_dates(Holder& holder, const X509* certificate) {
  holder.begins = std::max(holder.begins, time_of(X509_get0_notBefore(certificate)));
  holder.expires = std::min(holder.expires, time_of(X509_get0_notAfter(certificate)));
}

// Reads the subject of the first certificate. Its last CN is the name, an OU such as "penstock-worker" is the role, and
// the generation qualifier says how often the name had been revoked (holder.hpp).
absl::StatusOr<Holder> holder_of(const std::vector<CertificatePtr>& chain) {
  if (chain.empty()) return absl::InvalidArgumentError("the certificate is not in the format PEM");
  const X509* const certificate = chain.front().get();
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  Holder holder{.name = common_name(subject)};
  if (holder.name.empty()) return absl::InvalidArgumentError("the certificate has no name: its subject needs a CN");
  holder.other_names = attributes(subject, NID_commonName);
  holder.other_names.pop_back();
  std::vector<Role> roles;
  for (const std::string& unit : attributes(subject, NID_organizationalUnitName)) {
    if (!unit.starts_with(kRolePrefix)) continue;
    if (const auto role = role_named(unit.substr(kRolePrefix.size()))) roles.push_back(*role);
  }
  if (roles.size() != 1) {
    return absl::InvalidArgumentError(absl::StrCat(
        "certificate \"", holder.name, "\" has ", roles.empty() ? "no role" : "several roles",
        ": its subject needs one of OU=penstock-client, penstock-worker, penstock-admin or penstock-scheduler"));
  }
  holder.role = roles.front();
  for (const std::string& number : attributes(subject, NID_generationQualifier)) {
    if (!absl::SimpleAtoi(number, &holder.generation)) holder.generation = 0;
  }
  const ASN1_INTEGER* const serial = X509_get0_serialNumber(certificate);
  const unsigned char* const digits = ASN1_STRING_get0_data(serial);
  holder.serial =
      absl::BytesToHexString(std::string(digits, digits + ASN1_STRING_length(serial)).substr(0, kMaxSerialBytes));
  narrow_dates(holder, certificate);
  holder.lifetime = holder.expires - holder.begins;
  return holder;
}

// Turns an error of OpenSSL into a message with a remedy. `last` is the last certificate that the peer has shown.
absl::Status rejection(const Holder& holder, int error, const X509* last, const X509* authority) {
  switch (error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return absl::UnauthenticatedError(
          absl::StrCat(holder.in_words(), " is from another authority: \"", common_name(X509_get_issuer_name(last)),
                       "\" instead of \"", common_name(X509_get_subject_name(authority)),
                       "\". Use an access file from the scheduler's access folder, or add a "
                       "missing intermediate certificate"));
    case X509_V_ERR_INVALID_PURPOSE:
      return absl::UnauthenticatedError(
          absl::StrCat(holder.in_words(), " is for another purpose. Issue it with the extended key usage ",
                       holder.role == Role::kClient ? "clientAuth" : "clientAuth and serverAuth"));
    default:
      return absl::UnauthenticatedError(
          absl::StrCat(holder.in_words(), " is not valid: ", X509_verify_cert_error_string(error)));
  }
}

void free_list(STACK_OF(X509) * list) { sk_X509_free(list); }
using CertificateList = Owner<STACK_OF(X509), free_list>;

// Returns the possible issuers, or only those that are valid now. OpenSSL takes the first issuer that fits, so the one
// with the last end comes first.
CertificateList issuers_in(std::span<const CertificatePtr> all, bool only_current) {
  const WallTime now = wall_now();
  const auto end_of = [](const X509* each) { return time_of(X509_get0_notAfter(each)); };
  std::vector<X509*> chosen;
  for (const CertificatePtr& each : all) {
    const bool is_current = time_of(X509_get0_notBefore(each.get())) <= now && now <= end_of(each.get());
    if (is_current || !only_current) chosen.push_back(each.get());
  }
  std::ranges::sort(chosen, std::greater(), end_of);
  CertificateList list(sk_X509_new_null());
  for (X509* const each : chosen) sk_X509_push(list.get(), each);
  return list;
}

// Verifies the certificates that the peer has `shown` against the `trusted` ones. Returns the holder with the dates of
// the whole chain. With `only_current`, it uses only issuers that are valid now.
absl::StatusOr<Holder> verify_chain(Holder holder, const std::vector<CertificatePtr>& shown,
                                    const std::vector<CertificatePtr>& trusted, Use use, bool only_current) {
  const absl::Cleanup clean = [] { ERR_clear_error(); };
  const CertificateList others = issuers_in(std::span(shown).subspan(1), only_current);
  const CertificateList anchors = issuers_in(trusted, only_current);
  const Owner<X509_STORE_CTX, X509_STORE_CTX_free> check(X509_STORE_CTX_new());
  if (!others || !anchors || !check ||
      X509_STORE_CTX_init(check.get(), nullptr, shown.front().get(), others.get()) != 1 ||
      X509_STORE_CTX_set_default(check.get(), use == Use::kListens ? "ssl_server" : "ssl_client") != 1) {
    return absl::ResourceExhaustedError("no memory for a certificate");
  }
  X509_STORE_CTX_set0_trusted_stack(check.get(), anchors.get());
  X509_VERIFY_PARAM* const rules = X509_STORE_CTX_get0_param(check.get());
  // A trusted certificate need not be a root. The dates are left to check_dates(), which gives a better message.
  X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
  X509_VERIFY_PARAM_set_auth_level(rules, 2);  // RSA with 2048 bits, and no SHA-1
  if (X509_verify_cert(check.get()) != 1) {
    return rejection(holder, X509_STORE_CTX_get_error(check.get()), shown.back().get(), trusted.front().get());
  }
  const STACK_OF(X509)* const verified = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 0; i < sk_X509_num(verified); ++i) narrow_dates(holder, sk_X509_value(verified, i));
  return holder;
}

}  // namespace

absl::StatusOr<Holder> holder_of(std::string_view chain) { return holder_of(read_certificates(chain)); }

absl::StatusOr<Holder> verify(std::string_view chain, std::string_view authority, Use use) {
  const std::vector<CertificatePtr> shown = read_certificates(chain);
  const std::vector<CertificatePtr> trusted = read_certificates(authority);
  if (trusted.empty()) return absl::InvalidArgumentError("the authority is not a certificate in the format PEM");
  absl::StatusOr<Holder> holder = holder_of(shown);
  if (!holder.ok()) return holder;
  // Try the issuers that are valid now first, and then all of them.
  if (auto current = verify_chain(*holder, shown, trusted, use, true); current.ok()) return current;
  return verify_chain(*holder, shown, trusted, use, false);  // then the holder's dates show the cause
}

absl::Status check_dates(const Holder& holder, WallTime now, std::string_view clock) {
  if (now >= holder.begins && now <= holder.expires) return absl::OkStatus();
  const std::string time = absl::StrCat(", and the clock of ", std::string(clock), " shows ", in_words(now));
  if (now < holder.begins) {
    return absl::UnauthenticatedError(absl::StrCat(holder.in_words(), " is not valid before ", in_words(holder.begins),
                                                   time, ". Correct the clock that is wrong"));
  }
  return absl::UnauthenticatedError(
      absl::StrCat(holder.in_words(), " expired at ", in_words(holder.expires), time,
                   ". If the clock is right, run `penstock access renew` and copy the new access file"));
}

absl::Status check_key(std::string_view chain, std::string_view key) {
  const KeyPtr secret = read_key(key);
  if (!secret) return absl::InvalidArgumentError("the key is not a private key in the format PEM without a password");
  const std::vector<CertificatePtr> certificates = read_certificates(chain);
  const bool matches = !certificates.empty() && X509_check_private_key(certificates.front().get(), secret.get()) == 1;
  ERR_clear_error();
  if (!matches) return absl::InvalidArgumentError("the key does not belong to the certificate");
  return absl::OkStatus();
}

absl::Status check_kind_of_key(std::string_view key) {
  const KeyPtr secret = read_key(key);
  const int kind = secret ? EVP_PKEY_base_id(secret.get()) : NID_undef;
  std::array<char, 64> curve{};
  if (kind == EVP_PKEY_EC) EVP_PKEY_get_group_name(secret.get(), curve.data(), curve.size(), nullptr);
  ERR_clear_error();
  // These are the kinds of TLS 1.3 (RFC 8446, 4.2.3), except Ed448, with which the handshakes of gRPC fail.
  constexpr std::array kUsable{EVP_PKEY_RSA,         EVP_PKEY_RSA_PSS, EVP_PKEY_ED25519,
                               NID_X9_62_prime256v1, NID_secp384r1,    NID_secp521r1};
  const int exact = kind == EVP_PKEY_EC ? OBJ_sn2nid(curve.data()) : kind;
  if (std::ranges::find(kUsable, exact) != kUsable.end()) return absl::OkStatus();
  const char* const name = OBJ_nid2sn(exact);
  return absl::InvalidArgumentError(absl::StrCat("a cluster cannot use a key of the kind ",
                                                 name != nullptr ? name : "?",
                                                 ". Use RSA, or ECDSA with the curve P-256 or P-384"));
}

}  // namespace penstock::proto_access
