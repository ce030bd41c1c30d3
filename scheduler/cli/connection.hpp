// A blocking connection with or without TLS, for one request. All of its calls together take at most 10 s.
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

  // Starts TLS. It accepts a scheduler's certificate from `authority`, which may be empty. It also accepts a
  // certificate for the host from an authority of the system, as a proxy has it.
  bool start_tls(const std::string& authority);
  void write(const std::string& bytes);
  // Returns the next bytes, or an empty string at the end and after an error.
  std::string read();

  // Returns the error, or an empty string if there was none. The end of the connection counts as an error.
  std::string error() const;
  bool has_ended() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace penstock::cli
