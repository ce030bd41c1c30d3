// Explains why a TLS connection has failed, and which option may help. The cause is either a certificate that this side
// has rejected, an alert with which the peer has ended the connection, or another error of OpenSSL.
#include "runtime/connectors/tls/tls_failure.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

namespace penstock::connectors {
namespace {

std::string peer_of(const TlsContext::Settings& settings) { return settings.is_server ? "the client" : "the server"; }

}  // namespace

std::string explain_certificate(const TlsContext::Settings& settings, long result) {
  const std::string subject = "the certificate of " + peer_of(settings);
  const std::string reason = X509_verify_cert_error_string(result);
  switch (result) {
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return subject + " is not valid for the host name '" + settings.host_name +
             "', because its subjectAltName lacks IP:" + settings.host_name +
             "; an address in the CN does not count, so issue it again, or set tls.host_name to a DNS name that it has";
    case X509_V_ERR_HOSTNAME_MISMATCH:
      return subject + " is not valid for the host name '" + settings.host_name +
             "'; connect to a name that it has, or set tls.host_name";
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return subject + " or of its authority has expired; renew it, or check the clock of this machine";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return subject + " or of its authority is not valid yet; check the clock of this machine";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      if (settings.authority_file.empty()) {
        return subject + " is not from an authority that this system trusts: " + reason + "; set tls.authority_file";
      }
      return subject + " is not from an authority in '" + settings.authority_file + "': " + reason;
    default:
      return subject + " is invalid: " + reason;
  }
}

std::string openssl_reason() {
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  return reason != nullptr ? reason : "unknown error";
}

std::string explain_failure(const TlsContext::Settings& settings, const SSL* ssl) {
  const unsigned long error = ERR_peek_last_error();
  const int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
  // OpenSSL reports an alert of the peer as a reason in this range.
  if (reason >= SSL_AD_REASON_OFFSET && reason < SSL_AD_REASON_OFFSET + 256) {
    return explain_alert(settings, reason - SSL_AD_REASON_OFFSET);
  }
  if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) return explain_certificate(settings, SSL_get_verify_result(ssl));
  if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
    return "the client sent no certificate, but tls.client_authority_file demands one";
  }
  if (reason == SSL_R_UNSUPPORTED_PROTOCOL)
    return peer_of(settings) + " supports only versions of TLS that are too old";
  // The client has sent its first message and got no valid answer, which suggests a server without TLS.
  if (!settings.is_server && SSL_get_state(ssl) == TLS_ST_CW_CLNT_HELLO) {
    if (reason == SSL_R_UNEXPECTED_EOF_WHILE_READING) return kClosedInHandshake;
    if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER) return kServerWithoutTls;
  }
  return "TLS has failed: " + openssl_reason();
}

std::string explain_alert(const TlsContext::Settings& settings, int alert) {
  const std::string peer = peer_of(settings);
  const std::string own = "the certificate in '" + settings.certificate_file + "'";
  const bool has_none = settings.certificate_file.empty();
  switch (alert) {
    case SSL_AD_CERTIFICATE_REQUIRED:
      return peer + " demands a certificate; set tls.certificate_file and tls.key_file";
    case SSL_AD_UNKNOWN_CA:
      return peer + " does not trust the authority of " + own;
    case SSL_AD_CERTIFICATE_EXPIRED:
      return peer + " says that " + own + " has expired";
    case SSL_AD_PROTOCOL_VERSION:
      return peer + " supports none of the allowed versions of TLS";
    case SSL_AD_NO_APPLICATION_PROTOCOL:
      return peer + " does not accept the protocol '" + settings.alpn + "'; check tls.alpn";
    case SSL_AD_BAD_CERTIFICATE:
      if (has_none) break;
      return peer + " refused " + own + (settings.is_server ? "; it may expect another host name" : "");
    default:
      break;
  }
  // Before TLS 1.3, there is no alert for a missing certificate.
  const bool may_need_one = has_none && (alert == SSL_AD_HANDSHAKE_FAILURE || alert == SSL_AD_BAD_CERTIFICATE);
  return peer + " ended TLS with the alert '" + SSL_alert_desc_string_long(alert) + "'" +
         (may_need_one ? "; it may demand a certificate" : "");
}

}  // namespace penstock::connectors
