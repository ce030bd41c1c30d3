// Connects clients and workers to a scheduler in the same process, without sockets.
#pragma once

#include <grpcpp/grpcpp.h>

#include "penstock/detail/mutex.hpp"
#include "proto/link/channel.hpp"
#include "proto/link/poller.hpp"

namespace penstock::proto_channel {

// Starts calls to a server, and refuses them once the server has shut down. gRPC's own in-process channel crashes in
// that case. Thread-safe.
class InProcessChannel {
 public:
  // `poller` is that of the server, if it has one.
  explicit InProcessChannel(grpc::Server& server, const std::shared_ptr<proto_link::Poller>& poller = nullptr)
      : poller_(poller), server_(&server) {}

  // Returns null if there is none, or none any more.
  std::shared_ptr<proto_link::Poller> poller() const { return poller_.lock(); }

  // Passes a new gRPC channel to start(), which starts a call on it. After close(), it only returns false.
  // start() runs under a lock, so it must not call close().
  template <class Start>
  bool start_call(Start start) {
    const detail::MutexLock lock(mutex_);
    if (server_ == nullptr) return false;
    start(server_->InProcessChannel(client_arguments()));
    return true;
  }

  // Call it before the server shuts down.
  void close() {
    const detail::MutexLock lock(mutex_);
    server_ = nullptr;
  }

 private:
  const std::weak_ptr<proto_link::Poller> poller_;
  detail::Mutex mutex_;
  grpc::Server* server_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::proto_channel
