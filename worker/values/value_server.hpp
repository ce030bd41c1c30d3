// Serves the stored values of this worker to clients and other workers (the service Values in cluster.proto).
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "absl/status/statusor.h"

#include "proto/access/credentials.hpp"
#include "proto/link/guarded_server.hpp"
#include "worker/values/value_store.hpp"

namespace penstock::worker {

// Sends each value in pieces, as fast as the reader accepts them, without copying it. The value stays in memory until
// the reader has it, disconnects or reads too slowly.
class ValueServer {
 public:
  // Listens on any free port of `host`, which must be an address of this machine, and opens the store. Readers need the
  // token or a certificate, if `credentials` has one of them.
  static absl::StatusOr<std::unique_ptr<ValueServer>> start(
      std::shared_ptr<ValueStore> values, const std::string& host, const proto_access::Credentials& credentials,
      std::chrono::milliseconds read_timeout = proto_service::kReadTimeout);
  // Ends all reads. Must not run on a gRPC thread.
  ~ValueServer();
  ValueServer(const ValueServer&) = delete;
  ValueServer& operator=(const ValueServer&) = delete;

  // Returns host:port.
  const std::string& address() const { return address_; }
  std::shared_ptr<proto_link::Poller> poller() const;

 private:
  ValueServer(std::unique_ptr<proto_service::GuardedServer> server, std::string address);

  std::unique_ptr<proto_service::GuardedServer> server_;
  const std::string address_;
};

}  // namespace penstock::worker
