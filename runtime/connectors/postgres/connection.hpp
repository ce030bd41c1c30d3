// A connection to PostgreSQL, whose calls block until they are done or cancelled.
//
// It turns SQLSTATE codes into outages, bad rows and other errors. The sink matches members with columns in a Table,
// and halves a refused statement under savepoints to find its bad rows. The source reads with a ResultCursor.
#pragma once

#include <libpq-fe.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "penstock/error.hpp"

namespace penstock::postgres {

// A connection string that has been checked. `subject` begins all messages.
struct Address {
  // Throws Error, which does not show the text.
  Address(std::string its_subject, std::string its_text);

  std::string subject;
  std::string text;
  std::string password;
  int connect_seconds = 10;
  // For a session with a lock, how long the server may be unreachable. It needs a primary, and survives failed statements.
  std::optional<std::chrono::milliseconds> lock_timeout;
};

// An error of a statement, which is not an outage.
class ServerError : public Error {
 public:
  // `origin` is the function of the server that has raised it.
  ServerError(const std::string& message, std::string_view code, std::string_view origin);
  // Whether the values of a row may have caused it.
  bool is_of_row() const { return is_of_row_; }
  // Whether another session has just created the same thing.
  bool is_duplicate() const { return is_duplicate_; }

 private:
  bool is_of_row_;
  bool is_duplicate_;
};

struct ClearResult {
  void operator()(PGresult* result) const { PQclear(result); }
};
using Result = std::unique_ptr<PGresult, ClearResult>;

inline std::string_view cell_of(const Result& result, int row, int column) {
  return {PQgetvalue(result.get(), row, column), static_cast<std::size_t>(PQgetlength(result.get(), row, column))};
}

// A name for SQL. Throws Error if it has a NUL.
std::string quoted_name(std::string_view name);

// The functions throw Unavailable for an outage, and close the connection then. Not thread-safe.
class Connection {
 public:
  Connection(Address address, std::function<bool()> is_cancelled)
      : address_(std::move(address)), is_cancelled_(std::move(is_cancelled)) {}

  // Makes sure that there is a connection without an open transaction. Throws Error if the first login is refused.
  void open();
  void close() { link_.reset(); }
  int socket() const { return PQsocket(link_.get()); }
  // The id of the server's process. A pooler makes one up.
  int announced_process() const { return PQbackendPID(link_.get()); }

  // Runs several statements.
  void run(const std::string& statements);
  // Runs one statement. A null parameter is NULL.
  Result ask(const std::string& statement, std::span<const char* const> parameters = {}, bool wants_binary = false);
  // Runs COPY FROM STDIN. fill() appends to the text, and returns false for the last piece.
  void copy(const std::string& statement, absl::FunctionRef<bool(std::string&)> fill);

  std::string message(std::string_view text) const;

 private:
  struct Finish {
    void operator()(PGconn* link) const { PQfinish(link); }
  };

  void connect();
  [[noreturn]] void fail_to_connect();
  [[noreturn]] void fail(std::string_view why);
  void check(int status);
  bool wait(short events);
  void flush();
  Result next_result();
  Result last_result();
  [[noreturn]] void throw_error_of(const Result& result);

  const Address address_;
  const std::function<bool()> is_cancelled_;
  std::unique_ptr<PGconn, Finish> link_;
  bool has_logged_in_ = false;
};

}  // namespace penstock::postgres
