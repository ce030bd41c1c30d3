// Wraps a connection of libpq, so that its calls block until they are done but can be cancelled. to_postgres(),
// from_postgres() and the state of persist() all talk to the server through it.
//
// A Connection tells outages, which the caller can wait out, from statements that the server refuses. If a statement
// takes long, the Connection finds the cause, such as a lock of another session, and logs it. A *pooler* is a proxy
// such as PgBouncer, which shares the server's sessions among its clients.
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

// Holds a connection string, `text`, that has been checked. `subject`, such as "from_postgres()", begins all messages.
struct Address {
  // Throws Error if the connection string is invalid. The error does not show the string, which may have a password.
  Address(std::string its_subject, std::string its_text);

  std::string subject;
  std::string text;
  std::string password;
  // Whether the connection must be able to write, so that a read-only replica does not do.
  bool needs_primary = false;
  // This is set for a session that holds the lock of a state (state/lock.hpp), and says how long the server may be
  // unreachable. Such a session needs a primary. A failed statement does not close it, because that would free the
  // lock.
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
  // Connects if necessary, and runs the first statements of a transaction. If the server has closed the idle
  // connection, this function connects again and reports no outage.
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
  // Closes the connection and throws Unavailable.
  [[noreturn]] void fail(std::string_view why);
  // Calls fail() unless `status` is 1, which means success in libpq.
  void check(int status);
  // Waits a moment for these events of poll(), and returns whether the socket is ready. Fails if the call is cancelled.
  bool wait(short events);
  void note_start(const std::string& statement);
  // Waits a moment and reads the server's input. If the statement is slow, it logs the cause from time to time.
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
  // The following members describe the current statement. An *inquiry* asks the server on a second connection why the
  // statement is slow, and may find the statement there by its first words.
  std::string first_words_;
  Clock::time_point started_;
  Clock::time_point next_inquiry_;
};

}  // namespace penstock::postgres
