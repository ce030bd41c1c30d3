// Wraps a connection of libpq, so that its calls block until they are done but can be cancelled. to_postgres(),
// from_postgres() and the state of persist() all talk to the server through it.
//
// It tells outages from other errors, and logs the cause of a long wait. The sink matches members with columns in a
// Table, and halves a refused statement under savepoints to find its bad rows. The source reads with a ResultCursor.
#pragma once

#include <libpq-fe.h>

#include <charconv>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/error.hpp"
#include "runtime/connectors/postgres/hosts.hpp"

namespace penstock::postgres {

// Holds a connection string that has been checked. `subject` begins all messages.
struct Address {
  // Throws Error if the connection string is invalid. The error does not show the string, which may have a password.
  Address(std::string its_subject, std::string its_text);

  std::string subject;
  std::string text;
  std::string password;
  bool needs_primary = false;
  // This is set for a session with a lock, and says how long the server may be unreachable. Such a session needs a
  // primary, and survives failed statements.
  std::optional<std::chrono::milliseconds> lock_timeout;
};

struct ClearResult {
  void operator()(PGresult* result) const { PQclear(result); }
};
using Result = std::unique_ptr<PGresult, ClearResult>;

inline std::string_view cell_of(const Result& result, int row, int column) {
  return {PQgetvalue(result.get(), row, column), static_cast<std::size_t>(PQgetlength(result.get(), row, column))};
}

template <class Number>
Number number_of(const Result& result, int row, int column) {
  const std::string_view text = cell_of(result, row, column);
  Number number = 0;
  std::from_chars(text.begin(), text.end(), number);
  return number;
}

std::vector<std::string> first_column_of(const Result& result);

// Reports that the server has refused a statement, for a reason that is not an outage.
class ServerError : public Error {
 public:
  ServerError(const std::string& message, Result result) : Error(message), result_(std::move(result)) {}
  // Returns a part of the server's report, such as PG_DIAG_TABLE_NAME, or an empty text if the report lacks it.
  std::string field(int which) const;
  std::string code() const { return field(PG_DIAG_SQLSTATE); }
  // Returns whether the values of a row may have caused the error.
  bool is_of_row() const;
  // Returns whether another session has just created the same thing.
  bool is_duplicate() const;

 private:
  std::shared_ptr<const PGresult> result_;
};

// Quotes a name for SQL. Throws Error if the name has a NUL.
std::string quoted_name(std::string_view name);

// Owns one connection to the server. While a function waits, it polls `is_cancelled`, and treats true like an outage.
// The functions throw Unavailable for an outage, and close the connection then. They throw ServerError if the server
// refuses a statement. The class is not thread-safe.
class Connection {
 public:
  Connection(Address address, std::function<bool()> is_cancelled)
      : address_(std::move(address)), is_cancelled_(std::move(is_cancelled)) {}

  // Makes sure that there is a connection without an open transaction. Throws Error if the first login is refused.
  void open();
  // Connects if necessary, and runs the first statements of a transaction. It is no outage if the server has closed an
  // idle connection.
  void begin(const std::string& statements);
  void close() { link_.reset(); }
  int socket() const { return PQsocket(link_.get()); }
  // Returns the id of the server's process as it was announced at the login. A pooler makes one up.
  int announced_process() const { return PQbackendPID(link_.get()); }

  // Runs several statements.
  void run(const std::string& statements);
  // Runs one statement. A null parameter is NULL.
  Result ask(const std::string& statement, std::span<const char* const> parameters = {}, bool wants_binary = false);
  // Runs COPY FROM STDIN. fill() appends to the text, and returns false for the last piece.
  void copy(const std::string& statement, absl::FunctionRef<bool(std::string&)> fill);

  // Returns the text as one line of limited length, with the subject before it and without the password.
  std::string message(std::string_view text) const;

 private:
  struct Finish {
    void operator()(PGconn* link) const { PQfinish(link); }
  };

  using Clock = std::chrono::steady_clock;

  // Tries the hosts in turn. If `hosts` is empty, it takes those of the address.
  void connect(std::vector<Host> hosts = {});
  void start_connecting(const std::vector<Host>& hosts);
  bool finish_connecting();
  [[noreturn]] void fail_to_connect();
  [[noreturn]] void fail(std::string_view why);
  void check(int status);
  bool wait(short events);
  void note_start(const std::string& statement);
  void wait_for_server(short events);
  std::string cause_of_wait(short events);
  void flush();
  Result next_result();
  Result last_result();
  [[noreturn]] void throw_error_of(Result result);

  const Address address_;
  const std::function<bool()> is_cancelled_;
  std::unique_ptr<PGconn, Finish> link_;
  bool has_logged_in_ = false;
  // The following members describe the current statement.
  std::string first_words_;
  Clock::time_point started_;
  Clock::time_point next_inquiry_;
};

}  // namespace penstock::postgres
