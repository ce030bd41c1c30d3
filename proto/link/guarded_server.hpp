// The gRPC server of the scheduler, and of workers that serve their stored values. It keeps strangers out: it accepts
// only calls with the cluster's shared secret, the *token*, or with a certificate whose role allows them. A server
// without a secret accepts only its own user.
//
// The services that gRPC generates read the request before they call any code of ours. So an unknown client could make
// the server store a message of the maximum size. This server checks the caller first, and reads nothing before that.
// Once a second, it cancels the calls that are too slow, and those that it would no longer accept: their certificate
// has expired, or was revoked, or its authority was replaced. A peer avoids that with a renewal (renewal.hpp).
#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "penstock/detail/mutex.hpp"
#include "proto/access/gate.hpp"
#include "proto/awake_clock.hpp"
#include "proto/limits.hpp"
#include "proto/link/listener.hpp"
#include "proto/link/poller.hpp"
#include "proto/link/server_call.hpp"
#include "proto/warnings.hpp"

namespace penstock::proto_service {

// A call is cancelled if a part of its answer has waited for the peer for this long.
inline constexpr std::chrono::seconds kReadTimeout{60};

// One method of the server, and the roles that may call it.
struct Method {
  std::set<proto_access::Role> roles;      // the roles that may call it, besides admins
  std::string purpose;                     // follows "may not" in a refusal
  std::function<void(AcceptedPtr)> start;  // starts a Call
};

// The methods by their paths, such as "/penstock.v1.Values/Read".
using Methods = std::map<std::string, Method>;

struct GuardedOptions {
  proto_access::Credentials credentials;  // with neither a token nor TLS, only the user of this process may call
  Methods methods;
  std::function<void()> dropped = [] {};  // called for each connection or call that is refused or dropped
  // The time limit for the first call of a connection, and for the first message of a call.
  std::chrono::milliseconds idle_timeout = proto_limits::kIdleTimeout;
  std::chrono::milliseconds read_timeout = kReadTimeout;
  unsigned threads = 1;
  bool allow_insecure = false;  // with neither a token nor TLS, everybody may call
};

// Owns the listener, the gRPC server and its poller. Calls are accepted and started on the poller's threads. Each
// admitted call stays listed until it ends or is cancelled, so that the server can check it again.
class GuardedServer {
 public:
  static absl::StatusOr<std::unique_ptr<GuardedServer>> start(std::unique_ptr<Listener> listener,
                                                              GuardedOptions options);
  ~GuardedServer() { stop(std::chrono::milliseconds(0)); }
  GuardedServer(const GuardedServer&) = delete;
  GuardedServer& operator=(const GuardedServer&) = delete;

  // Cancels the calls that are left after this time, and waits until all are destroyed. Must not be called on a thread
  // of poller().
  void stop(std::chrono::milliseconds patience);

  // Returns the certificate of each open call. Thread-safe.
  std::vector<proto_access::Holder> holders();

  Listener& listener() { return *listener_; }
  grpc::Server& server() { return *server_; }
  // Returns the server's poller. Other calls of this process can use it too, which saves context switches.
  const std::shared_ptr<proto_link::Poller>& poller() const { return poller_; }

 private:
  using CallerPtr = std::shared_ptr<const proto_access::Caller>;
  struct Admitted {
    CallerPtr caller;  // changes with a renewal
    std::string session_key;
  };

  GuardedServer(std::unique_ptr<Listener> listener, GuardedOptions options);
  void accept();
  void accepted(bool ok);
  void refuse(AcceptedPtr call, const absl::Status& why);
  // Adds an accepted call to admitted_, until the call ends.
  void list(Accepted& call, CallerPtr caller);
  grpc::Status renew(const std::string& session_key, const CallerPtr& caller);
  void cancel_distrusted();
  void cancel_slow();

  const GuardedOptions options_;
  proto_access::Gate gate_;
  const std::unique_ptr<Listener> listener_;
  Warnings warnings_;
  std::shared_ptr<proto_link::Poller> poller_;
  grpc::ServerCompletionQueue* queue_ = nullptr;  // the queue of the poller
  grpc::AsyncGenericService service_;
  std::unique_ptr<grpc::Server> server_;
  proto_link::OperationOf<GuardedServer> accepting_{*this, &GuardedServer::accepted};
  AcceptedPtr next_;
  proto_clock::AwakeClock awake_;  // of the listener's thread

  detail::Mutex mutex_;
  std::condition_variable changed_;
  std::size_t calls_ PENSTOCK_GUARDED_BY(mutex_) = 0;                   // the calls that exist, including next_
  std::map<Accepted*, Admitted> admitted_ PENSTOCK_GUARDED_BY(mutex_);  // the calls that were not cancelled
  std::set<std::string> refusals_ PENSTOCK_GUARDED_BY(mutex_);          // the reasons that were logged in this second
};

}  // namespace penstock::proto_service
