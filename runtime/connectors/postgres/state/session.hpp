// Provides the connection through which persist() reads and writes a state in PostgreSQL. The one session that has the
// lock of a state (lock.hpp) also writes it, so a copy without the lock cannot commit. That lock belongs to one process
// of the server. So this file refuses a *pooler*, a proxy such as PgBouncer, if it shares those processes among
// clients.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/connectors/postgres/connection.hpp"

namespace penstock::postgres {

std::uint64_t number_in_cell(const Result& result, int row, int column);

// Wraps a Connection, and reports each answer of the server to a callback. An answer proves that the session still has
// its lock, so StateLock renews the copy's lease (its right to publish output) there. The class also gives up on a
// statement that gets no answer for more than a minute. Its functions throw like those of Connection, and it is not
// thread-safe.
class StateSession {
 public:
  // This callback gets the time of Lease::now() at which a statement was sent that has now succeeded.
  using Answered = std::function<void(std::chrono::nanoseconds sent)>;

  StateSession(const Address& address, std::function<bool()> is_cancelled, Answered answered);

  // Makes a new connection. An address with a lock_timeout is for a session that takes a lock. In that case, the
  // function refuses a pooler that shares sessions, and tells the server to end the session after that much silence.
  void open();
  void close() { connection_.close(); }
  int socket() const { return connection_.socket(); }
  std::string message(std::string_view text) const { return connection_.message(text); }

  void run(const std::string& statements);
  Result ask(const std::string& statement, const std::vector<std::string>& parameters = {}, bool wants_binary = false);
  void copy(const std::string& statement, std::string bytes);
  // Sends a heartbeat. Throws Error if a pooler has given the connection to another process of the server.
  void ping();

  // Returns the name of this process in the form "host:pid".
  static std::string name_of_copy();

 private:
  bool is_late() const;
  void check_pooler();
  [[noreturn]] void refuse_pooler();

  const Address address_;
  const std::function<bool()> is_cancelled_;
  const Answered answered_;
  std::chrono::nanoseconds sent_{};
  std::uint64_t process_ = 0;
  Connection connection_;
};

}  // namespace penstock::postgres
