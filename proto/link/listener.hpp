// Accepts connections for a gRPC server. Hands those that begin like HTTP/2 over to gRPC. Logs and drops all others, which
// gRPC would drop without a message. Limits the number of connections that have not shown the token.
#pragma once

#include <grpcpp/grpcpp.h>
#include <spdlog/logger.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace penstock::proto_service {

class Listener {
 public:
  using Acceptor = std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor>;

  // The time that a connection has for its first 24 bytes. After them, gRPC's idle timeout applies.
  static constexpr std::chrono::seconds kGreetingTimeout{10};
  // The maximum number of connections that have not shown the token. If there are more, the oldest is dropped. Each uses up
  // to two file descriptors.
  static constexpr std::size_t kMaxStrangers = 256;

  // Listens on the port, or returns why it cannot. `address` is an IP address or a host name of this machine, of which
  // the first address is used. Port 0 means any free port. `name` is the beginning of each warning. `log` must outlive the
  // listener.
  static absl::StatusOr<std::unique_ptr<Listener>> open(const std::string& address, std::uint16_t port,
                                                        spdlog::logger& log, std::string name);
  // Calls stop().
  ~Listener();

  // Call it once, after the gRPC server has started. `dropped` is called on the listener's thread for each dropped
  // connection.
  void start(
      Acceptor acceptor, std::function<void()> dropped = [] {});
  // Tells the listener that a call on this connection has shown the token. `peer` is the name that gRPC gives to the other
  // side of the call. Thread-safe. Returns immediately.
  void trust(const std::string& peer);
  // Closes the port, and all connections that gRPC does not have yet.
  void stop();

  std::uint16_t port() const;

 private:
  struct State;
  explicit Listener(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace penstock::proto_service
