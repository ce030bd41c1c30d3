// Lets a process prove that it belongs to a cluster, and check the servers to which it connects. Clients, workers and
// the scheduler make their gRPC channels and servers from a Credentials object. A cluster uses a shared secret, the
// *token*, or TLS with certificates from an *access file* (access_file.hpp). Without them, a process
// trusts only its own user (peer_user.hpp).
//
// An administrator may replace the access file while the process runs. If the new file is not usable, the process keeps
// the *last usable* content, and can also hand that to its child processes.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "proto/access/access_file.hpp"

namespace grpc {
class AuthContext;
class Channel;
class ClientContext;
class ServerCredentials;
class Status;
}  // namespace grpc

namespace penstock::proto_access {

// The token and the access file of a process, from which it makes its channels and servers. Copies share their state.
// Thread-safe.
//
// With an access file, all connections of the process use TLS. It then never sends a token that it has as well, but its
// servers accept that token.
class Credentials {
 public:
  Credentials() = default;
  explicit Credentials(std::string token) : token_(std::move(token)) {}
  // Reads the access file. `path` is as for file_at(). If it is empty, the result has only the token. `last_usable` is
  // empty, or the last_usable_path() of a parent process. The result then has that content until refresh() accepts the
  // file.
  static absl::StatusOr<Credentials> from_file(const std::string& path, Role role, std::string token = "",
                                               const std::string& last_usable = "");
  // Makes credentials from the content of an access file. Child processes can read it at path(), but it is never
  // written to a disk.
  static absl::StatusOr<Credentials> from_text(const std::string& text, std::string token = "");

  bool uses_tls() const { return state_ != nullptr; }
  const std::string& token() const { return token_; }
  bool has_secret() const { return uses_tls() || !token_.empty(); }
  Credentials without_token() const;
  // Returns the absolute path of the access file, or an empty string.
  std::string path() const;
  // Returns whether the content comes from a real file, which somebody can replace with a renewed one.
  bool is_renewable() const;

  // Returns the last usable content of the file. The pointer changes only with the content. Call it only with TLS.
  std::shared_ptr<const Access> access() const;
  // Returns a path at which child processes can read that content, or an empty string.
  std::string last_usable_path() const;
  // Reads the file again. Errors:
  // - UNAUTHENTICATED: the certificate in use is not valid at this time.
  // - Others: the file is damaged, or has another role, wrong dates or a revoked name. The previous content stays.
  absl::Status refresh() const;
  // Returns the scheduler's address. If `address` is empty or is the one that the file had at first, the result is the
  // address that the file has now, if any. Otherwise it is `address`.
  std::string current_address(const std::string& address) const;
  // Returns current_address(), but if connect() has two addresses to choose from, returns the one that answered last.
  std::string reached_address(const std::string& address) const;

  // The scheduler tells each peer which names are revoked. Neither callers nor servers are then accepted with them.
  void set_revoked(Revoked names) const;
  bool has_revoked(const Holder& holder) const;

  // Returns a channel to the server. `server` is kScheduler or kWorker. The channel is always new, because gRPC delays
  // a reconnect on an old one.
  //
  // An address that equals PENSTOCK_DEFAULT_SCHEDULER is only the default of a container image, so the one in the file
  // is tried first. That can block for 2 s. Each call chooses again, because the file may have the IP address of a
  // container that is replaced later.
  std::shared_ptr<grpc::Channel> connect(const std::string& address, Role server = Role::kScheduler) const;
  // Checks the certificates of a server in the same way as connect().
  absl::StatusOr<Holder> check_server(std::string_view chain, Role server) const;
  // Without a secret, checks that the server which has answered this call is not that of another user. Call it once for
  // each connection, before you use the answer. The errors are those of check_user_of_server() in peer_user.hpp.
  absl::Status check_user_of_server(const grpc::ClientContext& call) const;
  // Adds the token to a call, unless TLS is used. Call it for each call.
  void show(grpc::ClientContext& context) const;
  // Returns why the two sides do not trust each other, or an empty string if the call failed for another reason.
  std::string distrust_in(const grpc::Status& status) const;
  // Returns the message of a failed call for people.
  std::string explain(const grpc::Status& status) const;

  // Returns the credentials for a server. Call it only with TLS. After refresh() has found a new certificate, it is
  // used within a second.
  absl::StatusOr<std::shared_ptr<grpc::ServerCredentials>> for_server() const;

 private:
  struct State;

  absl::Status read_again() const;
  // Returns the address in the file if it comes before `address`, and otherwise an empty string.
  std::string preferred_to(const std::string& address) const;

  std::string token_;
  std::shared_ptr<State> state_;  // null without TLS
};

// Returns the certificates of the other side of a call, or an empty string. `peer` may be null.
std::string chain_of(const grpc::AuthContext* peer);

// Returns whether `after` no longer trusts the certificate of `before`.
bool replaces_authority(const Access& before, const Access& after);

}  // namespace penstock::proto_access
