// Makes libmosquitto use Penstock's certificates and rules for TLS, and finds out why a handshake fails. libmosquitto
// has no interface for that, so this file uses a callback of OpenSSL.
#include "runtime/connectors/mqtt/wire.hpp"

#include <mosquitto.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <csignal>
#include <mutex>

#include "penstock/error.hpp"
#include "runtime/connectors/tls/tls_failure.hpp"

namespace penstock::mqtt {
namespace {

// This tells on_event() which Wire is in run(). libmosquitto creates a connection of OpenSSL and begins its handshake
// in one call, so no data can be attached to that connection.
thread_local Wire* running_wire = nullptr;

SSL* ssl_of(mosquitto* client) { return static_cast<SSL*>(mosquitto_ssl_get(client)); }

}  // namespace

// A write raises SIGPIPE if the broker has closed the connection. Up to release 2.0.14, mosquitto_new() ignores the
// signal even if the program has a handler. Later releases leave it alone, although OpenSSL still raises it. So this
// function gives the same result with all releases: it keeps the program's handler, and ignores the signal if it would
// end the program.
mosquitto* Wire::new_client(const char* id, bool clean_session, void* object) {
  static std::mutex mutex;  // otherwise a thread could take the change of libmosquitto for the program's choice
  const std::scoped_lock lock(mutex);
  struct sigaction before = {};
  ::sigaction(SIGPIPE, nullptr, &before);
  mosquitto* const client = mosquitto_new(id, clean_session, object);
  const bool would_end_program = before.sa_handler == SIG_DFL || (before.sa_flags & SA_RESETHAND) != 0;
  if (would_end_program) {
    std::signal(SIGPIPE, SIG_IGN);
  } else {
    ::sigaction(SIGPIPE, &before, nullptr);
  }
  return client;
}

// Gives libmosquitto a blank context that trusts nobody. on_event() puts the real one into each connection when its
// handshake starts. So a client gets renewed certificates without being created again. Giving libmosquitto each new
// context would leak, because it does not release the one that is replaced.
void Wire::set_up(mosquitto* client) const {
  if (!tls_) return;
  static SSL_CTX* const blank = [] {
    SSL_CTX* const context = connectors::blank_context().release();
    SSL_CTX_set_info_callback(context, &Wire::on_event);
    return context;
  }();
  if (mosquitto_int_option(client, MOSQ_OPT_SSL_CTX_WITH_DEFAULTS, 0) != MOSQ_ERR_SUCCESS ||
      mosquitto_void_option(client, MOSQ_OPT_SSL_CTX, blank) != MOSQ_ERR_SUCCESS) {
    throw Error(tls_->settings().call + ": this build of libmosquitto has no TLS");
  }
}

int Wire::run(absl::FunctionRef<int()> call) {
  if (!tls_) return call();
  ERR_clear_error();  // libmosquitto 2.0.11 would take old entries for its own
  failure_ = 0;
  running_wire = this;
  const int error = call();
  running_wire = nullptr;
  // libmosquitto 2.0.11 reports success if the socket fails during the handshake.
  if (failure_ != 0) return errno = failure_, MOSQ_ERR_ERRNO;
  // These codes do not say why TLS has failed. The caller treats that as a lost connection, and problem() has the
  // cause.
  const bool is_vague = error == MOSQ_ERR_TLS || (error == MOSQ_ERR_ERRNO && errno == EPROTO);
  return is_vague ? MOSQ_ERR_CONN_LOST : error;
}

// OpenSSL calls this during a connection. It installs the certificates when the handshake starts, and records why TLS
// fails.
void Wire::on_event(const SSL* ssl, int where, int value) {
  Wire* const self = running_wire;
  if (self == nullptr) return;
  const int saved = errno;
  if (where == SSL_CB_HANDSHAKE_START && SSL_get_info_callback(ssl) == nullptr) {
    // The connection gets a callback of its own, because adopt() replaces the blank context, which had supplied it. The
    // condition above also uses that callback to do this only once.
    SSL* const own = const_cast<SSL*>(ssl);
    SSL_set_info_callback(own, &Wire::on_event);
    if (!self->tls_->adopt(own)) self->failure_ = ENOMEM;
  } else if (where == SSL_CB_READ_ALERT && value >> 8 == SSL3_AL_FATAL) {
    // The broker has sent a fatal alert. `value` has the level in its high byte, and the reason in its low byte.
    self->problem_ = connectors::explain_alert(self->tls_->settings(), value & 0xFF);
  } else if (where == SSL_CB_CONNECT_EXIT && value <= 0 && SSL_is_init_finished(ssl) == 0) {
    self->note_exit(ssl, value);
  }
  errno = saved;
}

// Called when OpenSSL returns from an unfinished handshake. It records the failure, unless OpenSSL only waits for the
// socket.
void Wire::note_exit(const SSL* ssl, int result) {
  const int cause = errno;
  const int error = SSL_get_error(ssl, result);
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return;
  failure_ = cause != 0 && error == SSL_ERROR_SYSCALL ? cause : ECONNRESET;
  if (error == SSL_ERROR_SSL) {
    problem_ = connectors::explain_failure(tls_->settings(), ssl);
  } else if (failure_ == ECONNRESET || failure_ == EPIPE) {
    problem_ = connectors::kClosedInHandshake;
  }
}

bool Wire::shakes_hands(mosquitto* client) {
  const SSL* const ssl = ssl_of(client);
  return ssl != nullptr && SSL_is_init_finished(ssl) == 0;
}

// During the handshake, libmosquitto also wants to write while OpenSSL waits for the broker.
bool Wire::wants_write(mosquitto* client) {
  return shakes_hands(client) ? SSL_want_write(ssl_of(client)) : mosquitto_want_write(client);
}

bool Wire::has_decrypted(mosquitto* client) {
  const SSL* const ssl = ssl_of(client);
  return ssl != nullptr && SSL_pending(ssl) > 0;
}

ssize_t Wire::send(mosquitto* client, int socket, std::span<const unsigned char> packet) {
  if (mosquitto_socket(client) == -1) return errno = ENOTCONN, -1;  // never plain text after the end of TLS
  SSL* const ssl = ssl_of(client);
  if (ssl == nullptr) return ::send(socket, packet.data(), packet.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  // A record that OpenSSL has begun must be completed before any other, so begin it only if there is room.
  pollfd writable{socket, POLLOUT, 0};
  if (::poll(&writable, 1, 0) != 1) return errno = EAGAIN, -1;
  const int sent = SSL_write(ssl, packet.data(), static_cast<int>(packet.size()));
  ERR_clear_error();
  return sent > 0 ? sent : (errno = EPIPE, -1);
}

}  // namespace penstock::mqtt
