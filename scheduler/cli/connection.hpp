// A blocking connection with or without TLS, for one request. All of its calls together take at most 10 s.
#pragma once

#include <memory>
#include <string>

namespace penstock::cli {

// After an error, the calls do nothing.
class Connection {
 public:
  Connection(std::string host, const std::string& port);
  ~Connection();

  // Accepts a scheduler's certificate from `authority`, which may be empty. Also accepts a certificate for the host from
  // an authority of the system, as a proxy has it.
  bool start_tls(const std::string& authority);
  void write(const std::string& bytes);
  // Returns an empty string at the end and after an error.
  std::string read();

  // Returns an empty string if there was none. The end counts as an error.
  std::string error() const;
  bool has_ended() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace penstock::cli
