// The bytes between libmosquitto and the broker, with or without TLS.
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

// libmosquitto runs TLS, but with our certificates and rules. By itself, it would expect the IP address that we give it
// in the certificate, and would not tell why a handshake has failed.
class Wire {
 public:
  // `tls` is null for plain text.
  explicit Wire(std::shared_ptr<connectors::TlsContext> tls) : tls_(std::move(tls)) {}

  // Like mosquitto_new(), but keeps the program's handler for SIGPIPE.
  static mosquitto* new_client(const char* id, bool clean_session, void* object);
  // Call it for each new client. Throws Error if libmosquitto was built without TLS.
  void set_up(mosquitto* client) const;
  // Runs a function of libmosquitto that connects, reads or writes. Returns its error code. A failure of TLS becomes
  // a lost connection.
  int run(absl::FunctionRef<int()> call);

  // Why TLS has failed since forget_problem(). Empty if it has not.
  const std::string& problem() const { return problem_; }
  void forget_problem() { problem_.clear(); }

  // During the TLS handshake, call mosquitto_loop_read() also when the socket is writable.
  static bool shakes_hands(mosquitto* client);
  static bool wants_write(mosquitto* client);
  // Whether decrypted bytes wait. The socket does not show them.
  static bool has_decrypted(mosquitto* client);
  // Like send(), for a short packet between those of libmosquitto.
  static ssize_t send(mosquitto* client, int socket, std::span<const unsigned char> packet);

 private:
  static void on_event(const SSL* ssl, int where, int value);
  void note_exit(const SSL* ssl, int result);

  const std::shared_ptr<connectors::TlsContext> tls_;
  std::string problem_;
  int failure_ = 0;  // the errno of a handshake that has failed in this call
};

}  // namespace penstock::mqtt
