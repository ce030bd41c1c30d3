// Serves https, and forwards each connection to the dashboard on loopback.
//
// The dashboard's own server could speak TLS too. But it could neither change its certificate, nor answer a health check
// without TLS on the same port.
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

class HttpsFront {
 public:
  struct Options {
    std::string address;                // as in DashboardOptions
    std::optional<std::uint16_t> port;  // the same
    std::uint16_t dashboard_port = 0;   // on 127.0.0.1
    proto_access::Credentials credentials;
    std::chrono::milliseconds timeout{10'000};  // for the handshake, and then for each read or write
    std::size_t max_connections = 128;          // if there are more, the oldest is closed
  };

  static absl::StatusOr<std::unique_ptr<HttpsFront>> start(Options options);
  ~HttpsFront();

  std::uint16_t port() const;

 private:
  class Server;
  explicit HttpsFront(std::unique_ptr<Server> server);

  std::unique_ptr<Server> server_;
};

}  // namespace penstock::scheduler
