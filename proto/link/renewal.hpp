// Lets a client or a worker keep its session with the scheduler when their certificates are renewed. Otherwise the
// session would end when the certificate with which it began expires.
//
// TLS checks certificates only in its handshake. So a session begins with a secret key in its metadata. Later, the peer
// makes a second connection, and calls kRenew with the same key and without a message. The server then judges the
// session by the certificate of that call, which must have the same role. It answers NOT_FOUND if there is no such
// session.
#pragma once

#include <grpcpp/grpcpp.h>

#include <future>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "proto/access/credentials.hpp"

namespace penstock::proto_link {

// The name of the gRPC method, and the name of the metadata entry that has the session's key.
inline constexpr const char* kRenew = "/penstock.v1.Access/Renew";
inline constexpr const char* kSessionKey = "penstock-session";

// One call of kRenew at a scheduler. It runs on its own thread, for at most 5 s.
class Renewal {
 public:
  Renewal(const proto_access::Credentials& credentials, const std::string& address, const std::string& session_key);
  // Cancels the call.
  ~Renewal();
  Renewal(const Renewal&) = delete;
  Renewal& operator=(const Renewal&) = delete;

  bool is_done() const;
  // Waits for the end, and returns the scheduler's certificates. Call it once.
  absl::StatusOr<std::string> result() { return result_.get(); }
  // Returns the content of the access file that the call uses. That file has this process's certificate and key.
  const std::shared_ptr<const proto_access::Access>& access() const { return access_; }

 private:
  absl::StatusOr<std::string> run(const proto_access::Credentials& credentials, const std::string& address);

  const std::shared_ptr<const proto_access::Access> access_;
  grpc::ClientContext context_;
  std::future<absl::StatusOr<std::string>> result_;
};

}  // namespace penstock::proto_link
