// In a cluster with TLS, browsers reach the dashboard through https. The scheduler then runs the dashboard on loopback
// only, and starts this proxy on the public port. The proxy decrypts each connection and forwards it.
//
// The dashboard's own server could speak TLS too. But it could neither change its certificate, nor answer a health
// check without TLS on the same port.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/access/credentials.hpp"

namespace penstock::scheduler {

// A reverse proxy that terminates TLS for the dashboard. It serves on its own thread from start() until it is
// destroyed. New connections get the present certificate of the credentials.
class HttpsProxy {
 public:
  struct Options {
    std::string address;  // The address and the port have the same meaning as in DashboardOptions.
    std::optional<std::uint16_t> port;
    std::uint16_t dashboard_port = 0;  // The dashboard listens on this port of 127.0.0.1.
    proto_access::Credentials credentials;
    // The timeout applies to the handshake, and then to each read or write.
    std::chrono::milliseconds timeout{10'000};
    std::size_t max_connections = 128;  // If there are more connections, the oldest one is closed.
  };

  static absl::StatusOr<std::unique_ptr<HttpsProxy>> start(Options options);
  ~HttpsProxy();

  std::uint16_t port() const;

 private:
  class Server;
  explicit HttpsProxy(std::unique_ptr<Server> server);

  std::unique_ptr<Server> server_;
};

}  // namespace penstock::scheduler
