// The TLS protocol of one connection, without input and output: the caller moves the encrypted bytes.
#pragma once

#include <cstddef>
#include <ctime>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/connectors/tls/tls_context.hpp"

namespace penstock::net {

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

  // Whether the peer has ended its side, or the session has failed.
  bool has_ended() const { return ended_; }
  // Why the session has failed. Empty if it has not.
  const std::string& problem() const { return problem_; }
  // In TLS 1.3, the handshake of a client is complete before the server has checked the client's certificate.
  bool may_be_refused() const;
  // For a server, after the handshake: returns why it would now refuse the client's certificate, or an empty string.
  // `current` is from TlsContext::current(). It is fast unless that has changed or a date has passed.
  std::string distrust(SSL_CTX* current);

 private:
  static void on_message(int sent, int version, int type, const void* bytes, std::size_t size, SSL* ssl, void* self);
  void note_failure(int result);

  const std::shared_ptr<connectors::TlsContext> context_;
  const connectors::Ssl ssl_;
  connectors::SslContext verifier_;  // that has last accepted the client
  std::time_t trusted_until_ = 0;
  std::string problem_;
  bool ended_ = false;
  bool ended_writing_ = false;
  bool being_checked_ = false;  // the server has asked for a certificate, and has sent no ticket since
};

}  // namespace penstock::net
