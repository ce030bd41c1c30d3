// Connects to PostgreSQL and runs statements with the non-blocking calls of libpq, so that each wait can be cancelled.
// It also sorts the server's errors into outages and refusals, and logs why a statement is slow.
#include "runtime/connectors/postgres/connection.hpp"

#include <poll.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <initializer_list>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "penstock/log.hpp"
#include "runtime/connectors/secrets.hpp"

namespace penstock::postgres {
namespace {

// A wait checks this often whether its call was cancelled.
constexpr int kLookForCancelMs = 50;
// The text of an error is cut after this many bytes.
constexpr std::size_t kLongestMessage = 2000;
// When a statement has taken this long, an *inquiry* asks the server for the cause, on a second connection. The next
// two constants limit the duration of an inquiry, and the pause between two of them.
constexpr std::chrono::seconds kLongWait{5};
constexpr std::chrono::seconds kLongestInquiry{4};  // less than kLongWait, so an inquiry starts no further one
constexpr std::chrono::seconds kBetweenInquiries{60};

// This advice ends the warning about a statement that the server does not even begin.
constexpr const char* kPoolAdvice =
    "If the address leads to a pooler such as PgBouncer, its pool is probably full. Raise its size: an instance needs "
    "one connection for its state, one for its exchanges, one for each source or sink in PostgreSQL, and "
    "one more at its start";

// This query finds out what a session waits for, and who blocks it. Behind a pooler, only the statement identifies the
// process. The statements of other sessions may have secrets, so the result leaves them out.
constexpr const char* kWaitQuery = R"(
  SELECT own.wait_event, (
    SELECT string_agg(CASE WHEN id = 0 THEN 'a prepared transaction' ELSE format('process %s (%s)', id, concat_ws(', ',
      'user ' || other.usename, 'application ' || nullif(other.application_name, ''), other.state,
      'since ' || date_trunc('second', other.xact_start))) END, ' and ')
    FROM unnest(pg_blocking_pids(own.pid)) id LEFT JOIN pg_stat_activity other ON other.pid = id),
    (SELECT min(relation::regclass::text) FROM pg_locks WHERE pid = own.pid AND NOT granted)
  FROM pg_stat_activity own
  WHERE own.pid = $1 OR (own.usename = session_user AND own.state = 'active' AND starts_with(own.query, $2))
  ORDER BY own.pid <> $1, 2 LIMIT 1)";

std::string field_of_error(const PGresult* result, int which) {
  const char* const text = PQresultErrorField(result, which);
  return text != nullptr ? text : "";
}

bool has_class(std::string_view code, std::initializer_list<std::string_view> classes) {
  return std::ranges::any_of(classes, [code](std::string_view each) { return code.starts_with(each); });
}

// Returns whether a URL has an unescaped @ or / in its login. A part of such a password ends up in the host, the port
// or the database, which messages show.
bool has_misplaced_login(std::string_view text) {
  if (!text.starts_with("postgres://") && !text.starts_with("postgresql://")) return false;
  text.remove_prefix(text.find("://") + 3);
  text = text.substr(0, text.find('?'));
  const std::size_t last = text.rfind('@');
  return last != std::string_view::npos && text.find_first_of("@/") < last;
}

// Joins the lines, without the one that says where in the server's source the error was raised.
std::string in_one_line(std::string_view text) {
  std::string line;
  while (!text.empty()) {
    std::string_view part = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    part.remove_prefix(std::min(part.find_first_not_of("\t "), part.size()));
    if (!part.empty() && !part.starts_with("LOCATION:")) line.append(line.empty() ? "" : " ").append(part);
  }
  return line;
}

}  // namespace

Address::Address(std::string its_subject, std::string its_text)
    : subject(std::move(its_subject)), text(std::move(its_text)) {
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options(PQconninfoParse(text.c_str(), nullptr),
                                                                               PQconninfoFree);
  if (!options || text.find('\0') != std::string::npos || has_misplaced_login(text)) {
    throw Error(subject +
                R"(: the connection is invalid. Write "postgresql://user:password@host:5432/database" with )" +
                R"(%40 for @ and %2F for / in the password, or "host=... dbname=... user=...")");
  }
  for (const PQconninfoOption* option = options.get(); option->keyword != nullptr; ++option) {
    const std::string_view key = option->keyword;
    const std::string_view value = option->val != nullptr ? option->val : "";
    if (key == "password") password = value;
    if (key == "port" && value.find_first_not_of("0123456789, ") != std::string_view::npos)
      throw Error(subject + ": the port of the connection is not a number");
  }
}

std::vector<std::string> first_column_of(const Result& result) {
  std::vector<std::string> cells(static_cast<std::size_t>(PQntuples(result.get())));
  for (std::size_t i = 0; i < cells.size(); ++i) cells[i] = cell_of(result, static_cast<int>(i), 0);
  return cells;
}

std::string ServerError::field(int which) const { return field_of_error(result_.get(), which); }

// The classes of error codes are in appendix A of PostgreSQL's manual. P0 is raised by triggers. Some faults of a row
// have the code of a wrong setup: row security, a trigger's own code, and the syntax of values for text search, ltree
// and hstore.
bool ServerError::is_of_row() const {
  return has_class(code(), {"21", "22", "23", "27", "44", "54", "P0"}) ||
         has_class(field(PG_DIAG_SOURCE_FUNCTION), {"ExecWithCheckOptions", "exec_stmt_raise", "prssyntaxerror"}) ||
         has_class(field(PG_DIAG_SOURCE_FILE), {"ltree_io.c", "hstore_io.c"});
}

bool ServerError::is_duplicate() const { return has_class(code(), {"23505", "42P07", "42710"}); }

std::string quoted_name(std::string_view name) {
  if (name.find('\0') != std::string_view::npos) throw Error("a name in PostgreSQL cannot have the character NUL");
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

std::string Connection::message(std::string_view text) const {
  std::string line = connectors::without_secret(in_one_line(text), address_.password);
  if (line.size() > kLongestMessage) line.replace(kLongestMessage, std::string::npos, "...");
  return address_.subject + ": " + detail::printable(line);
}

void Connection::open() {
  if (link_ && PQtransactionStatus(link_.get()) == PQTRANS_IDLE) return;
  connect();
}

void Connection::begin(const std::string& statements) {
  // The server may have closed the idle connection unnoticed, so an outage here gets one more attempt on a new one.
  if (link_ && PQtransactionStatus(link_.get()) == PQTRANS_IDLE) {
    try {
      return run(statements);
    } catch (const Unavailable&) {
      if (is_cancelled_()) throw;
    }
  }
  connect();
  run(statements);
}

void Connection::connect(std::vector<Host> hosts) {
  // libpq moves on by itself if a host refuses the connection. The body of this loop runs when a host stays silent.
  for (start_connecting(hosts); !finish_connecting(); start_connecting(hosts)) {
    hosts = further_hosts(link_.get());
    const std::string why =
        PQerrorMessage(link_.get()) +
        ("no answer within " + std::to_string(connect_timeout(link_.get()).count()) + " s (connect_timeout)");
    if (hosts.empty()) fail(why);
    detail::log(LogLevel::kInfo, "postgres", message(why + ". It tries the next host"));
  }
  has_logged_in_ = true;
  check(PQsetnonblocking(link_.get(), 1) == 0 ? 1 : 0);
}

// For libpq, later keywords replace earlier ones unless they are empty, so the user's string overrides the keys before
// "dbname". Keep-alives and the timeout find a server that has vanished.
void Connection::start_connecting(const std::vector<Host>& hosts) {
  constexpr std::array<const char*, 12> kKeys{"fallback_application_name",
                                              "keepalives_idle",
                                              "keepalives_interval",
                                              "keepalives_count",
                                              "tcp_user_timeout",
                                              "target_session_attrs",
                                              "dbname",
                                              "client_encoding",
                                              "host",
                                              "hostaddr",
                                              "port"};
  const bool locks = address_.lock_timeout.has_value();
  const std::string timeout = std::to_string(address_.lock_timeout.value_or(std::chrono::minutes{1}).count());
  const Host lists = as_lists(hosts);
  // Each value belongs to the key at the same index. A session with a lock must notice a dead server sooner.
  const std::array<const char*, 12> values{"penstock",
                                           locks ? "1" : "10",
                                           locks ? "1" : "5",
                                           "3",
                                           timeout.c_str(),
                                           locks || address_.needs_primary ? "read-write" : "",
                                           address_.text.c_str(),
                                           "UTF8",
                                           lists.name.c_str(),
                                           lists.address.c_str(),
                                           lists.port.c_str()};
  link_.reset(PQconnectStartParams(kKeys.data(), values.data(), 1));
  if (!link_) throw std::bad_alloc();
  PQsetErrorVerbosity(link_.get(), PQERRORS_VERBOSE);  // only the message has the code of a refused login
  PQsetNoticeProcessor(
      link_.get(), [](void* /*unused*/, const char* /*notice*/) {}, nullptr);
}

// Waits until the login is complete. Returns false if a host has used up its time.
bool Connection::finish_connecting() {
  const std::chrono::seconds patience = connect_timeout(link_.get());
  Host host;
  auto deadline = Clock::now() + patience;
  for (auto state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK;) {
    if (state == PGRES_POLLING_FAILED || PQstatus(link_.get()) == CONNECTION_BAD) fail_to_connect();
    // Each host that libpq moves on to gets the full time.
    if (const Host current = current_host(link_.get()); std::exchange(host, current) != current)
      deadline = Clock::now() + patience;
    if (wait(state == PGRES_POLLING_READING ? POLLIN : POLLOUT)) {
      state = PQconnectPoll(link_.get());
    } else if (patience.count() > 0 && Clock::now() > deadline) {
      return false;
    }
  }
  return true;
}

// Throws Error if the first login is refused, and otherwise Unavailable. After the first login, a refusal may be
// temporary, as during a change of the password.
void Connection::fail_to_connect() {
  const std::string why = PQerrorMessage(link_.get());
  const auto says = [&why](const char* text) { return why.find(text) != std::string::npos; };
  // PgBouncer has one code for all its errors.
  const bool pooler_refuses =
      says(" 08P01: ") &&
      std::ranges::any_of(std::array{"authentication failed", "no such user", "no such database"}, says);
  // The four codes mean a wrong password, a forbidden login, an unknown database, and a missing permission.
  const bool is_refused = pooler_refuses || PQconnectionNeedsPassword(link_.get()) != 0 ||
                          why.starts_with("invalid ") ||
                          std::ranges::any_of(std::array{" 28P01: ", " 28000: ", " 3D000: ", " 42501: "}, says);
  if (has_logged_in_ || !is_refused) fail(why);
  close();
  throw Error(message(why));
}

void Connection::fail(std::string_view why) {
  const std::string text = message(why);
  close();
  throw Unavailable(text);
}

void Connection::check(int status) {
  if (status != 1) fail(PQerrorMessage(link_.get()));
}

bool Connection::wait(short events) {
  if (is_cancelled_()) fail("the server has not answered");
  pollfd socket{PQsocket(link_.get()), events, 0};
  if (socket.fd < 0) fail(PQerrorMessage(link_.get()));
  return ::poll(&socket, 1, kLookForCancelMs) > 0;
}

// Remembers the statement that is about to be sent, so that an inquiry can find it if it is slow.
void Connection::note_start(const std::string& statement) {
  constexpr std::size_t kEnoughToIdentify = 100;
  first_words_.assign(statement, 0, statement.rfind(' ', kEnoughToIdentify));
  started_ = Clock::now();
  next_inquiry_ = started_ + kLongWait;
}

void Connection::wait_for_server(short events) {
  if (wait(events)) return check(PQconsumeInput(link_.get()));
  if (Clock::now() < next_inquiry_) return;
  const std::string cause = cause_of_wait(events);
  const auto waited = std::chrono::floor<std::chrono::seconds>(Clock::now() - started_);
  // While the inquiries find nothing, the pauses between them double, up to their limit.
  next_inquiry_ = Clock::now() + (cause.empty() ? std::min(waited, kBetweenInquiries) : kBetweenInquiries);
  if (cause.empty()) return;
  detail::log(LogLevel::kWarning, "postgres",
              message("it has waited " + std::to_string(waited.count()) + " s for " + cause));
}

// Finds out why the current statement takes long. It asks on a second connection, but only until the first one can
// continue. Returns an empty text if there is nothing to report.
std::string Connection::cause_of_wait(short events) {
  const bool is_very_long = Clock::now() - started_ >= kBetweenInquiries;
  const auto is_over = [this, events] {
    pollfd first{socket(), events, 0};
    return is_cancelled_() || ::poll(&first, 1, 0) > 0;
  };
  const auto deadline = Clock::now() + kLongestInquiry;
  Connection second(address_, [&] { return Clock::now() > deadline || is_over(); });
  bool is_connected = false;
  try {
    second.connect({current_host(link_.get())});
    is_connected = true;
    const Result found = second.ask(
        kWaitQuery, std::array<const char*, 2>{std::to_string(announced_process()).c_str(), first_words_.c_str()});
    if (PQntuples(found.get()) == 0)
      return is_over() ? "" : std::string("the server, which has not begun its statement. ") + kPoolAdvice;
    const std::string event(cell_of(found, 0, 0));
    const std::string holders(cell_of(found, 0, 1));
    const std::string table(cell_of(found, 0, 2));
    if (event == "advisory" && address_.lock_timeout) return "";  // that is the job of a standby
    if (event == "SyncRep") return "a synchronous replica to confirm its commit";
    if (!holders.empty()) return "a lock" + (table.empty() ? "" : " on " + table) + ". It is blocked by " + holders;
    return is_very_long ? "a statement that the server still runs" : "";
  } catch (const Error&) {
    // The inquiry has failed. If it has run out of time, that is a finding too.
    if (Clock::now() > deadline && !is_over()) {
      return is_connected ? std::string("the server, and a second connection waits too. ") + kPoolAdvice
                          : "the server, which does not accept a second connection either";
    }
    return is_very_long ? "the server, and a second connection could not find the cause" : "";
  }
}

// Sends all buffered output. It reads meanwhile, because the server may not read until its own output is taken.
void Connection::flush() {
  for (int left = 0; (left = PQflush(link_.get())) != 0;) {
    // PQflush() returns 1 if data is left, and -1 for an error.
    check(left);
    wait_for_server(POLLIN | POLLOUT);
  }
}

Result Connection::next_result() {
  flush();
  while (PQisBusy(link_.get()) != 0) wait_for_server(POLLIN);
  return Result(PQgetResult(link_.get()));
}

// Reads all results of the current statements. Returns the last one, or throws the first error.
Result Connection::last_result() {
  Result last;
  Result failed;
  while (Result result = next_result()) {
    const ExecStatusType status = PQresultStatus(result.get());
    // The server now waits for the data of copy(), so no further result will come yet.
    if (status == PGRES_COPY_IN) return result;
    // Until the first error, each result replaces `last`. That error goes to `failed`, and later results are dropped.
    if (!failed) (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK ? last : failed) = std::move(result);
    if (PQstatus(link_.get()) == CONNECTION_BAD) break;
  }
  if (failed) throw_error_of(std::move(failed));
  check(last && PQstatus(link_.get()) == CONNECTION_OK ? 1 : 0);
  return last;
}

// Closes the connection and throws Unavailable for an outage. Throws ServerError for any other error.
void Connection::throw_error_of(Result result) {
  const auto field = [&result](int which) { return field_of_error(result.get(), which); };
  const std::string code = field(PG_DIAG_SQLSTATE);
  if (code.empty()) fail(PQresultErrorMessage(result.get()));
  const std::string detail = field(PG_DIAG_MESSAGE_DETAIL);
  const std::string text = field(PG_DIAG_MESSAGE_PRIMARY) + " (" + code + ")" + (detail.empty() ? "" : ". " + detail);
  // The server's stop before a wraparound of transaction ids, and a full table, have the same code as a row that is too
  // large.
  const bool is_full = code == "54000" && has_class(field(PG_DIAG_SOURCE_FUNCTION),
                                                    {"GetNewTransactionId", "GetNewMultiXactId", "mdextend"});
  // In this order, the codes of an outage mean: a broken connection, a rollback as after a deadlock, a lack of
  // resources, a shutdown or cancellation, a system error, a lock timeout, an object in use, a read-only server, and an
  // idle timeout.
  const bool is_outage = is_full || has_class(code, {"08", "40", "53", "57", "58", "55P03", "55006", "25006", "25P03"});
  // Closing a session would free the lock of its state. So such a session stays open unless it is broken.
  if ((!address_.lock_timeout && is_outage) || PQstatus(link_.get()) == CONNECTION_BAD) fail(text);
  throw ServerError(message(text), std::move(result));
}

void Connection::run(const std::string& statements) {
  note_start(statements);
  check(PQsendQuery(link_.get(), statements.c_str()));
  last_result();
}

Result Connection::ask(const std::string& statement, std::span<const char* const> parameters, bool wants_binary) {
  note_start(statement);
  check(PQsendQueryParams(link_.get(), statement.c_str(), static_cast<int>(parameters.size()), nullptr,
                          parameters.data(), nullptr, nullptr, wants_binary ? 1 : 0));
  return last_result();
}

void Connection::copy(const std::string& statement, absl::FunctionRef<bool(std::string&)> fill) {
  constexpr std::size_t kLargestPiece = std::size_t{1} << 20;
  ask(statement);
  std::string text;
  for (bool has_more = true; has_more; text.clear()) {
    has_more = fill(text);
    for (std::size_t at = 0; at < text.size(); at += kLargestPiece) {
      check(PQputCopyData(link_.get(), text.data() + at, static_cast<int>(std::min(text.size() - at, kLargestPiece))));
      flush();
    }
  }
  check(PQputCopyEnd(link_.get(), nullptr));
  last_result();
}

}  // namespace penstock::postgres
