// The program `penstock` reads the HTTP API of a dashboard, which may use https. This file gives its HTTP client
// (http.cpp) a blocking connection with or without TLS. All calls on one connection share a deadline of 10 s, which
// only the lookup of the host name can exceed.
#pragma once

#include <memory>
#include <string>

namespace penstock::cli {

// Connects to a dashboard for one request. It remembers its first error, and all later calls do nothing. So a caller
// can ask error() once, at the end.
class Connection {
 public:
  Connection(std::string host, const std::string& port);
  ~Connection();

  // Starts TLS, and returns whether it trusts the server. It trusts a scheduler's certificate that `authority` has
  // signed, which is the cluster's authority in the PEM format, or empty. It also trusts a certificate for the host
  // from one of the system's authorities, because a proxy may stand before the dashboard.
  bool start_tls(const std::string& authority);
  // Returns whether the server certainly belongs to another user of this machine than this one and root.
  bool is_of_another_user();
  void write(const std::string& bytes);
  // Returns the next bytes, or an empty string at the end and after an error.
  std::string read();

  // Returns the error, or an empty string if there was none. The end of the connection counts as an error.
  std::string error() const;
  // Returns whether the error is only that the server has closed the connection.
  bool has_ended() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace penstock::cli
