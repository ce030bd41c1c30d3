// Recognises from the first bytes of a peer that only one side of a connection uses TLS. So the user gets a message
// that names this mistake, instead of garbled elements or an obscure error.
//
// A Channel (channel.hpp) checks the first bytes that it reads, and closes the connection if they show a mismatch.
#pragma once

#include <optional>
#include <string_view>

#include "runtime/connectors/tls/tls_failure.hpp"

namespace penstock::net {

// Describes such a mistake. `problem` is the text for this side's user.
struct Mismatch {
  const char* problem;
  std::string_view answer = {};  // tells the peer, in a form that it may understand
};

// A record of TLS begins with its type, its version and its length: RFC 8446, section 5.1.
inline constexpr char kAlertRecord = 21;
inline constexpr char kHandshakeRecord = 22;

// Returns whether the bytes begin a TLS handshake. It checks the lengths too, so that the binary data of a plain client
// is not mistaken for one.
inline bool is_client_hello(std::string_view bytes) {
  if (bytes.size() < 10 || bytes[0] != kHandshakeRecord || bytes[1] != 3) return false;
  const auto length_at = [bytes](std::size_t at) {
    return static_cast<unsigned char>(bytes[at]) * 256 + static_cast<unsigned char>(bytes[at + 1]);
  };
  // The record must hold exactly one message of type 1, ClientHello: its head of 4 bytes, and then the version 3.x.
  return bytes[5] == 1 && bytes[6] == 0 && length_at(3) == length_at(7) + 4 && bytes[9] == 3;
}

// Returns whether the bytes are a TLS alert of 2 bytes with the level "fatal". A TLS server answers plain text with
// one.
inline bool is_fatal_alert(std::string_view bytes) {
  using namespace std::string_view_literals;
  return bytes.size() >= 7 && bytes[0] == kAlertRecord && bytes[1] == 3 && bytes.substr(3, 3) == "\0\2\2"sv;
}

// This function and mismatch_at_client() return nothing if both sides agree. `bytes` must not be empty.
inline std::optional<Mismatch> mismatch_at_server(std::string_view bytes, bool uses_tls) {
  using namespace std::string_view_literals;
  if (!uses_tls) {
    if (!is_client_hello(bytes)) return std::nullopt;
    return Mismatch{"the client uses TLS, but this source does not; set tls.certificate_file and tls.key_file",
                    "this port does not use TLS\n"};
  }
  if (bytes[0] == kHandshakeRecord) return std::nullopt;
  constexpr auto kBadRequest =
      "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: 20\r\nConnection: close\r\n\r\n"
      "this port needs TLS\n"sv;
  // This is the fatal TLS alert "unexpected_message", which mismatch_at_client() recognises.
  constexpr auto kUnexpectedMessage = "\x15\3\3\0\2\2\x0A"sv;
  const bool is_http = bytes.find(" HTTP/1.") != std::string_view::npos;
  return Mismatch{"the client sent plain text, but this source needs TLS", is_http ? kBadRequest : kUnexpectedMessage};
}

inline std::optional<Mismatch> mismatch_at_client(std::string_view bytes, bool uses_tls) {
  if (!uses_tls && is_fatal_alert(bytes)) return Mismatch{"the server needs TLS, but this sink sends plain text"};
  if (uses_tls && bytes[0] != kHandshakeRecord && bytes[0] != kAlertRecord) {
    return Mismatch{connectors::kServerWithoutTls};
  }
  return std::nullopt;
}

}  // namespace penstock::net
