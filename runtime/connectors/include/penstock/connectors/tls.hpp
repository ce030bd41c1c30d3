// TlsClientOptions, TlsServerOptions: encrypt the connections of the connectors for TCP, HTTP, WebSocket and MQTT.
//
//   trusted  -a---b---
//   other    ---x-----      refused in the handshake, and logged
//   out      -a---b---      a source with client_authority_file
//
// Each of these connectors has an option `tls`. Connections use TLS 1.2 or later. All files are in PEM format, and keys
// must not be encrypted. A connector reads its files again before a new connection if they have changed. So you can
// renew a certificate without a restart. If the new files cannot be read, or would not work where the old ones do, it
// logs a warning, keeps the old ones, and tries again later. It also warns if other users can read the key.
//
// A source with client_authority_file checks its clients again each second. It closes a connection whose certificate has
// expired, or whose authority is no longer in the file. It resumes no TLS sessions.
//
// Errors: the function that takes the options throws Error if it cannot read a file, or if the key does not match the
// certificate. A failed handshake fails no element, and its message names the cause:
// - A client treats it as an outage. It calls reconnect.on_notice and tries again, and the elements wait.
// - A server closes the connection and logs a warning. Each source logs at most 10 of them in a minute.
//
// Thread safety: handshakes and encryption run on the graph's loop. The connector reads changed files there too.
//
// Example:
//
//   auto readings = penstock::from_tcp(9000, {.tls = {.certificate_file = "server.pem", .key_file = "server.key"}});
//   lines.pipe(penstock::to_tcp("collector.example", 9000, {.tls = {.authority_file = "authority.pem"}}));
#pragma once

#include <chrono>
#include <string>

#include "penstock/interval.hpp"

namespace penstock {

// TLS for from_mqtt(), to_mqtt(), to_tcp() and to_websocket(). The connector uses TLS if any member is set.
struct TlsClientOptions {
  // Uses TLS although no other member is set. Default: false.
  bool enabled = false;
  // The certificates of the authorities that may have issued the server's certificate. Default: those of the system.
  std::string authority_file = {};
  // The client's certificate, followed by its intermediate certificates, for a server that demands one. Default: none.
  std::string certificate_file = {};
  // The private key of certificate_file. It may be the same file.
  std::string key_file = {};
  // The host name or IP address that the server's certificate must have. The client also sends a host name to the
  // server (SNI). Default: the host that the client connects to.
  std::string host_name = {};
  // Accepts any certificate. Anyone between client and server can then read and change the data. Default: false.
  bool skip_verification = false;
  // The protocol that the client names in the handshake (ALPN). AWS IoT needs "x-amzn-mqtt-ca" on port 443. Default:
  // none.
  std::string alpn = {};
};

// TLS for from_http_server(), from_tcp() and from_websocket(). The source accepts only TLS if any file is set.
struct TlsServerOptions {
  // The server's certificate, followed by its intermediate certificates.
  std::string certificate_file = {};
  // The private key of certificate_file. It may be the same file.
  std::string key_file = {};
  // Demands a certificate from each client, issued by one of the authorities in this file. Default: clients need none.
  std::string client_authority_file = {};
  // The time limit of a handshake. During it, the connection counts towards max_connections. Default: 5 s.
  Interval handshake_timeout = std::chrono::seconds{5};
};

}  // namespace penstock
