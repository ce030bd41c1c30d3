// Gives the MQTT connectors the same TLS as the other connectors: the same options, renewed certificates, and clear
// errors. libmosquitto owns the socket and runs TLS by itself. So the Connection (connection.hpp) makes its calls of
// libmosquitto through a Wire, which puts Penstock's TlsContext into each handshake. Without TLS, a Wire passes the
// calls on.
#pragma once

#include <openssl/types.h>
#include <sys/types.h>

#include <memory>
#include <span>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "runtime/connectors/tls/tls_context.hpp"

struct mosquitto;

namespace penstock::mqtt {

// Wraps the calls of libmosquitto that use the socket. libmosquitto runs TLS, but with Penstock's certificates and
// rules. By itself, it would look in the certificate for the IP address that it is given, and would not tell why a
// handshake has failed. The class is not thread-safe.
class Wire {
 public:
  // `tls` is null for plain text.
  explicit Wire(std::shared_ptr<connectors::TlsContext> tls) : tls_(std::move(tls)) {}

  // Creates a client like mosquitto_new(), but keeps the program's handler for SIGPIPE.
  static mosquitto* new_client(const char* id, bool clean_session, void* object);
  // Prepares a new client for TLS, if that is used. Throws Error if libmosquitto was built without TLS.
  void set_up(mosquitto* client) const;
  // Runs a function of libmosquitto that connects, reads or writes. Returns its error code. A failure of TLS becomes
  // a lost connection.
  int run(absl::FunctionRef<int()> call);

  // Returns why TLS has failed since forget_problem(), or an empty text if it has not.
  const std::string& problem() const { return problem_; }
  void forget_problem() { problem_.clear(); }

  // Returns whether the TLS handshake is in progress. During it, call mosquitto_loop_read() also when the socket is
  // writable.
  static bool shakes_hands(mosquitto* client);
  // Returns whether the caller should wait for the socket to become writable.
  static bool wants_write(mosquitto* client);
  // Returns whether decrypted bytes wait. The socket does not show them.
  static bool has_decrypted(mosquitto* client);
  // Sends a short packet, such as a ping, directly and between the packets of libmosquitto. The result and errno are
  // those of the system call send().
  static ssize_t send(mosquitto* client, int socket, std::span<const unsigned char> packet);

 private:
  static void on_event(const SSL* ssl, int where, int value);
  void note_exit(const SSL* ssl, int result);

  const std::shared_ptr<connectors::TlsContext> tls_;
  std::string problem_;
  int failure_ = 0;  // the errno of a handshake that has failed in this call
};

}  // namespace penstock::mqtt
