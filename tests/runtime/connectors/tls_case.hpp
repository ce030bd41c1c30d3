// The fixture for the tests of TLS, tokens and secrets.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "penstock/connectors/from_http_server.hpp"
#include "penstock/connectors/from_tcp.hpp"
#include "penstock/connectors/from_websocket.hpp"
#include "penstock/connectors/to_tcp.hpp"
#include "penstock/connectors/to_websocket.hpp"
#include "penstock/log.hpp"
#include "tests/runtime/connectors/certificates.hpp"
#include "tests/runtime/connectors/net_support.hpp"

namespace penstock::testing {

using Texts = std::shared_ptr<Inbox<std::string>>;

// Removes and returns the first text that contains `part`, and drops those before it. Throws if none arrives in time.
inline std::string next_with(const Texts& texts, const std::string& part) {
  std::string others;
  try {
    for (;;) {
      std::string text = texts->next();
      if (text.find(part) != std::string::npos) return text;
      others += "\n" + text;
    }
  } catch (const std::runtime_error&) {
    throw std::runtime_error("no text contains '" + part + "', only these arrived:" + others);
  }
}

// Returns the message of the Error that the function throws.
inline std::string error_of(const std::function<void()>& function) {
  try {
    function();
  } catch (const Error& error) {
    return error.what();
  }
  return "no error";
}

class TlsCase : public ::testing::Test {
 protected:
  using OnListen = Running<std::string>::OnListen;

  TlsCase() {
    set_log_handler([all = logged](LogLevel, std::string_view text) { all->add(std::string(text)); });
  }
  ~TlsCase() override { set_log_handler({}); }

  // Reconnects quickly.
  ReconnectOptions reconnect() const {
    return {.first_pause = 5ms, .longest_pause = 50ms, .on_notice = [all = notices](std::string_view text) {
              all->add(std::string(text));
            }};
  }
  TlsClientOptions trusting() const { return {.authority_file = authority.file()}; }
  TlsClientOptions trusting(const CertificateFiles& own) const {
    return {.authority_file = authority.file(), .certificate_file = own.certificate, .key_file = own.key};
  }
  TlsServerOptions demanding() const {
    return {.certificate_file = good.certificate, .key_file = good.key, .client_authority_file = authority.file()};
  }

  static Running<std::string> run_tcp(FromTcpOptions options) {
    return Running<std::string>([&](OnListen on_listen) {
      options.on_listen = std::move(on_listen);
      return from_tcp(0, options);
    });
  }
  static Running<std::string> run_websocket(WebsocketServerOptions options) {
    return Running<std::string>([&](OnListen on_listen) {
      options.on_listen = std::move(on_listen);
      return from_websocket(0, options);
    });
  }
  static Running<HttpRequest> run_http(HttpServerOptions options) {
    return Running<HttpRequest>([&](OnListen on_listen) {
      options.on_listen = std::move(on_listen);
      return from_http_server(0, options);
    });
  }

  static std::string ws(std::uint16_t port) { return "ws://127.0.0.1:" + std::to_string(port); }
  static std::string wss(std::uint16_t port) { return "wss://127.0.0.1:" + std::to_string(port); }

  // Runs a client or a server of tls_peer.py.
  Program python_client(const std::string& what, std::uint16_t port, const std::string& more = "") const {
    return peer("tls_peer.py", what + " --port " + std::to_string(port) + " --trust " + authority.file() + " " + more);
  }
  Program python_server(const std::string& what, const std::string& more = "") const {
    return peer("tls_peer.py", what + " --own " + good.certificate + " " + good.key + " " + more);
  }
  static std::uint16_t port_of(Program& server) { return static_cast<std::uint16_t>(std::stoi(server.line())); }

  const TestAuthority authority;
  const CertificateFiles good = authority.issue("good");
  const Texts logged = std::make_shared<Inbox<std::string>>();
  const Texts notices = std::make_shared<Inbox<std::string>>();
  LoopThread thread;
  Stream<std::string> stream{LoopRef(thread)};
};

}  // namespace penstock::testing
