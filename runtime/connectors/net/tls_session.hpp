// Encrypts and decrypts one TLS connection of the connectors for TCP, HTTP and WebSocket. It does no input or output
// itself. Its caller, a Channel (channel.hpp), moves the encrypted bytes between it and the socket, and so keeps
// control of that socket.
#pragma once

#include <cstddef>
#include <ctime>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/connectors/tls/tls_context.hpp"

namespace penstock::net {

// Wraps one connection of OpenSSL that reads from and writes to memory. No function waits for the peer. Once the
// session has failed, has_ended() stays true and problem() has the reason. The class is not thread-safe.
class TlsSession {
 public:
  explicit TlsSession(std::shared_ptr<connectors::TlsContext> context);
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Stores bytes that the peer has sent.
  void receive(std::string_view encrypted);
  // Appends the bytes that must be sent to the peer.
  void take_output(std::string& encrypted);

  // Continues the handshake as far as the received bytes allow. Returns whether it is complete.
  bool shake_hands();
  // Decrypts received bytes, and returns their number.
  std::size_t read(char* data, std::size_t size);
  // Returns false if the session can send nothing more.
  bool write(std::string_view text);
  // Tells the peer that nothing more follows. Reading remains possible.
  void end_writing();

  // Returns whether the peer has ended its side, or the session has failed.
  bool has_ended() const { return ended_; }
  // Returns why the session has failed, or an empty text if it has not.
  const std::string& problem() const { return problem_; }
  // Returns whether the server may still refuse this client. In TLS 1.3, the handshake of a client is complete before
  // the server has checked the client's certificate.
  bool may_be_refused() const;
  // Checks the client's certificate again, because it may expire or lose its authority while the connection is open.
  // Returns why a server would now refuse it, or an empty string. Call it after the handshake. `current` is from
  // TlsContext::current(). The check is fast unless that context has changed or a certificate has expired.
  std::string distrust(SSL_CTX* current);

 private:
  static void on_message(int sent, int version, int type, const void* bytes, std::size_t size, SSL* ssl, void* self);
  void note_failure(int result);

  const std::shared_ptr<connectors::TlsContext> context_;
  const connectors::Ssl ssl_;
  connectors::SslContext verifier_;  // the context that has last accepted the client
  std::time_t trusted_until_ = 0;    // when the first certificate in the client's chain expires
  std::string problem_;
  bool ended_ = false;
  bool ended_writing_ = false;
  bool being_checked_ = false;  // the server has asked for a certificate, and has sent no ticket since
};

}  // namespace penstock::net
