// Encrypts and decrypts one TLS connection with OpenSSL. It works on buffers in memory (BIOs), so that the caller keeps
// control of the socket.
#include "runtime/connectors/net/tls_session.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <limits>
#include <new>
#include <utility>

#include "runtime/connectors/tls/tls_failure.hpp"

namespace penstock::net {

TlsSession::TlsSession(std::shared_ptr<connectors::TlsContext> context)
    : context_(std::move(context)), ssl_(context_->make_connection()) {
  SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  if (SSL_get_rbio(ssl_.get()) == nullptr || SSL_get_wbio(ssl_.get()) == nullptr) throw std::bad_alloc();
  if (context_->settings().is_server) return;
  SSL_set_msg_callback(ssl_.get(), &TlsSession::on_message);
  SSL_set_msg_callback_arg(ssl_.get(), this);
}

// OpenSSL calls this for each TLS message of a client's connection. It follows the server's check of the client for
// may_be_refused(). A server that asks for a certificate can send a session ticket only after it has accepted the
// client: RFC 8446, 4.6.1.
void TlsSession::on_message(int sent, int /*version*/, int type, const void* bytes, std::size_t size, SSL* /*ssl*/,
                            void* self) {
  if (sent != 0 || type != SSL3_RT_HANDSHAKE || size == 0) return;
  const unsigned char message = *static_cast<const unsigned char*>(bytes);
  if (message == SSL3_MT_CERTIFICATE_REQUEST) static_cast<TlsSession*>(self)->being_checked_ = true;
  if (message == SSL3_MT_NEWSESSION_TICKET) static_cast<TlsSession*>(self)->being_checked_ = false;
}

bool TlsSession::may_be_refused() const { return being_checked_ && SSL_version(ssl_.get()) >= TLS1_3_VERSION; }

std::string TlsSession::distrust(SSL_CTX* current) {
  // The last result still holds if the authorities are the same, and no certificate has expired since.
  if (current == verifier_.get() && std::time(nullptr) < trusted_until_) return "";
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              X509_STORE_CTX_free);
  if (!check || X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(current), SSL_get0_peer_certificate(ssl_.get()),
                                    SSL_get_peer_cert_chain(ssl_.get())) != 1) {
    return "";  // there is no memory now, and the next call tries again
  }
  // Verify the client's chain with the same rules as a new handshake would.
  X509_STORE_CTX_set_default(check.get(), "ssl_client");
  X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(check.get()), SSL_CTX_get0_param(current));
  const bool is_valid = X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  if (!is_valid) return connectors::explain_certificate(context_->settings(), X509_STORE_CTX_get_error(check.get()));
  // Remember the success until the first certificate of the chain expires. The reference keeps a later context from
  // getting the same address.
  SSL_CTX_up_ref(current);
  verifier_.reset(current);
  trusted_until_ = std::numeric_limits<std::time_t>::max();
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    std::tm end{};
    ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(chain, i)), &end);
    trusted_until_ = std::min(trusted_until_, timegm(&end));
  }
  return "";
}

void TlsSession::receive(std::string_view encrypted) {
  const int size = static_cast<int>(encrypted.size());
  if (BIO_write(SSL_get_rbio(ssl_.get()), encrypted.data(), size) != size) throw std::bad_alloc();
}

void TlsSession::take_output(std::string& encrypted) {
  BIO* const output = SSL_get_wbio(ssl_.get());
  const std::size_t size = BIO_ctrl_pending(output);
  if (size == 0) return;
  encrypted.resize(encrypted.size() + size);
  BIO_read(output, encrypted.data() + encrypted.size() - size, static_cast<int>(size));
}

bool TlsSession::shake_hands() {
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_.get());
  if (result != 1) note_failure(result);
  return result == 1;
}

std::size_t TlsSession::read(char* data, std::size_t size) {
  std::size_t all = 0;
  while (all < size && !ended_) {
    std::size_t bytes = 0;
    ERR_clear_error();
    if (SSL_read_ex(ssl_.get(), data + all, size - all, &bytes) != 1) {
      note_failure(0);
      break;
    }
    all += bytes;
  }
  return all;
}

bool TlsSession::write(std::string_view text) {
  if (ended_writing_ || !problem_.empty()) return false;
  if (text.empty()) return true;
  std::size_t bytes = 0;
  ERR_clear_error();
  if (SSL_write_ex(ssl_.get(), text.data(), text.size(), &bytes) == 1) return true;
  note_failure(0);
  return false;
}

void TlsSession::end_writing() {
  if (std::exchange(ended_writing_, true) || !problem_.empty()) return;
  SSL_shutdown(ssl_.get());  // only once, because a second call would discard the data that still arrives
  ERR_clear_error();
}

// Handles a call of OpenSSL that did not succeed. It may only need more bytes, the peer may have ended its side, or the
// session may have failed.
void TlsSession::note_failure(int result) {
  const int error = SSL_get_error(ssl_.get(), result);
  if (error == SSL_ERROR_WANT_READ) return;
  ended_ = true;
  if (error != SSL_ERROR_ZERO_RETURN) problem_ = connectors::explain_failure(context_->settings(), ssl_.get());
  ERR_clear_error();
}

}  // namespace penstock::net
