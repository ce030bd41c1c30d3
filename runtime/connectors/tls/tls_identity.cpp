// Checks a renewed certificate and key before they replace those in use. It objects if peers would refuse them, for
// example because the certificate has expired or its chain is incomplete.
#include "runtime/connectors/tls/tls_identity.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <vector>

#include "runtime/connectors/tls/tls_context.hpp"

namespace penstock::connectors {
namespace {

// Returns the connector's own certificate, followed by the rest of its chain.
std::vector<X509*> own_chain(SSL_CTX* context) {
  std::vector<X509*> chain{SSL_CTX_get0_certificate(context)};
  STACK_OF(X509)* others = nullptr;
  SSL_CTX_get0_chain_certs(context, &others);
  for (int i = 0; i < sk_X509_num(others); ++i) chain.push_back(sk_X509_value(others, i));
  return chain;
}

bool has_issuer_of(X509* certificate, const std::vector<X509*>& chain) {
  return std::ranges::any_of(chain, [&](X509* each) { return X509_check_issued(each, certificate) == X509_V_OK; });
}

// OpenSSL loads kinds of keys that no handshake can use, so this function tries a handshake in memory.
bool can_shake_hands(SSL_CTX* context) {
  const Ssl client(SSL_new(context));
  const Ssl server(SSL_new(context));
  BIO* near = nullptr;
  BIO* far = nullptr;
  if (!client || !server || BIO_new_bio_pair(&near, 0, &far, 0) != 1) return false;
  SSL_set_bio(client.get(), near, near);
  SSL_set_bio(server.get(), far, far);
  SSL_set_verify(client.get(), SSL_VERIFY_NONE, nullptr);
  SSL_set_verify(server.get(), SSL_VERIFY_NONE, nullptr);
  constexpr int kMaxRounds = 16;
  for (int round = 0; round < kMaxRounds; ++round) {
    if (SSL_connect(client.get()) == 1) return true;
    SSL_accept(server.get());
  }
  return false;
}

// Returns why peers would refuse the context's certificate, or an empty text.
std::string flaw_of(SSL_CTX* context, bool is_server) {
  X509* const own = SSL_CTX_get0_certificate(context);
  if (X509_cmp_current_time(X509_get0_notBefore(own)) > 0) return "is not valid yet";
  if (X509_cmp_current_time(X509_get0_notAfter(own)) < 0) return "has expired";
  if (X509_check_purpose(own, is_server ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT, 0) != 1) {
    return std::string("is for another purpose than ") + (is_server ? "serverAuth" : "clientAuth");
  }
  return can_shake_hands(context) ? "" : "has a kind of key that TLS cannot use";
}

}  // namespace

std::string objection_to(SSL_CTX* next, SSL_CTX* current, bool is_server) {
  if (SSL_CTX_get0_certificate(next) == nullptr) return "";
  std::string flaw = flaw_of(next, is_server);
  // The peers' roots are unknown here, but the previous chain shows what they need. If it has the new certificate's
  // issuer, and that is no self-signed root, the new chain must have it too.
  const std::vector<X509*> chain = own_chain(next);
  std::vector<X509*> intermediates = own_chain(current);
  std::erase_if(intermediates, [](X509* each) { return X509_check_issued(each, each) == X509_V_OK; });
  if (flaw.empty() && has_issuer_of(chain.front(), intermediates) && !has_issuer_of(chain.front(), chain)) {
    flaw = "lacks the intermediate certificate of its issuer";
  }
  // If the certificate in use has a flaw too, keeping it gains nothing.
  if (!flaw.empty() && !flaw_of(current, is_server).empty()) flaw.clear();
  ERR_clear_error();
  return flaw;
}

}  // namespace penstock::connectors
