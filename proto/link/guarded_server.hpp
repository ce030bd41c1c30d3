// A gRPC server that accepts only calls with the right token.
//
// The services that gRPC generates read the request before they call any code of ours. So an unknown client could make
// the server store a message of the maximum size. This server checks the token first, and reads nothing before that.
#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "penstock/detail/mutex.hpp"
#include "proto/limits.hpp"
#include "proto/link/listener.hpp"
#include "proto/link/poller.hpp"
#include "proto/link/server_call.hpp"

namespace penstock::proto_service {

// By path, such as "/penstock.v1.Values/Read". Each function starts a Call.
using Methods = std::map<std::string, std::function<void(AcceptedPtr)>>;

struct GuardedOptions {
  std::string token;  // empty: all calls are allowed
  Methods methods;
  std::function<void(const std::string& peer)> refused = nullptr;  // is told of each call with a wrong token
  std::function<void()> dropped = [] {};                           // as in Listener::start()
  std::chrono::milliseconds idle_timeout = proto_limits::kIdleTimeout;
  unsigned threads = 1;
};

class GuardedServer {
 public:
  static absl::StatusOr<std::unique_ptr<GuardedServer>> start(std::unique_ptr<Listener> listener,
                                                              GuardedOptions options);
  ~GuardedServer() { stop(std::chrono::milliseconds(0)); }
  GuardedServer(const GuardedServer&) = delete;
  GuardedServer& operator=(const GuardedServer&) = delete;

  // Cancels the calls that are left after this time, and waits until all are destroyed. Must not be called on a thread of
  // poller().
  void stop(std::chrono::milliseconds patience);

  Listener& listener() { return *listener_; }
  grpc::Server& server() { return *server_; }
  // Other calls of this process can use it too, which saves context switches.
  const std::shared_ptr<proto_link::Poller>& poller() const { return poller_; }

 private:
  GuardedServer(std::unique_ptr<Listener> listener, GuardedOptions options);
  void accept();
  void accepted(bool ok);

  const GuardedOptions options_;
  const std::unique_ptr<Listener> listener_;
  std::shared_ptr<proto_link::Poller> poller_;
  grpc::ServerCompletionQueue* queue_ = nullptr;  // of the poller
  grpc::AsyncGenericService service_;
  std::unique_ptr<grpc::Server> server_;
  proto_link::OperationOf<GuardedServer> accepting_{*this, &GuardedServer::accepted};
  AcceptedPtr next_;

  detail::Mutex mutex_;
  std::condition_variable changed_;
  std::size_t calls_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // including next_
};

}  // namespace penstock::proto_service
