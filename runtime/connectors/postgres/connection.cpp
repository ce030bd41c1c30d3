#include "runtime/connectors/postgres/connection.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <initializer_list>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "runtime/connectors/secrets.hpp"

namespace penstock::postgres {
namespace {

constexpr int kLookForCancelMs = 50;
constexpr std::size_t kLongestMessage = 2000;

bool has_class(std::string_view code, std::initializer_list<std::string_view> classes) {
  return std::ranges::any_of(classes, [code](std::string_view each) { return code.starts_with(each); });
}

// A password with @ or / ends up in the host, the port or the database, which messages show.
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
    if (key == "connect_timeout") std::from_chars(value.data(), value.data() + value.size(), connect_seconds);
    if (key == "port" && value.find_first_not_of("0123456789, ") != std::string_view::npos)
      throw Error(subject + ": the port of the connection is not a number");
  }
}

// The classes are in appendix A of PostgreSQL's manual. P0 is raised by triggers. Some faults of a row have the code of a wrong
// setup: row security, a trigger's own code, and the syntax of values for text search.
ServerError::ServerError(const std::string& message, std::string_view code, std::string_view origin)
    : Error(message),
      is_of_row_(has_class(code, {"21", "22", "23", "27", "44", "54", "P0"}) ||
                 has_class(origin, {"ExecWithCheckOptions", "exec_stmt_raise", "prssyntaxerror"})),
      is_duplicate_(has_class(code, {"23505", "42P07", "42710"})) {}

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

// Later keywords replace earlier ones. Keep-alives and the timeout find a server that has vanished.
void Connection::connect() {
  constexpr std::array<const char*, 9> kKeys{
      "fallback_application_name", "keepalives_idle", "keepalives_interval", "keepalives_count", "tcp_user_timeout",
      "target_session_attrs",      "dbname",          "client_encoding"};
  const bool locks = address_.lock_timeout.has_value();
  const std::string timeout = std::to_string(address_.lock_timeout.value_or(std::chrono::minutes{1}).count());
  const std::array<const char*, 9> values{"penstock",      locks ? "1" : "10",        locks ? "1" : "5",     "3",
                                          timeout.c_str(), locks ? "read-write" : "", address_.text.c_str(), "UTF8"};
  link_.reset(PQconnectStartParams(kKeys.data(), values.data(), 1));
  if (!link_) throw std::bad_alloc();
  PQsetErrorVerbosity(link_.get(), PQERRORS_VERBOSE);  // only the message has the code of a refused login
  PQsetNoticeProcessor(
      link_.get(), [](void* /*unused*/, const char* /*notice*/) {}, nullptr);
  const auto now = &std::chrono::steady_clock::now;
  const std::chrono::seconds patience{address_.connect_seconds};
  auto deadline = now() + patience;
  for (auto state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK;) {
    if (state == PGRES_POLLING_FAILED || PQstatus(link_.get()) == CONNECTION_BAD) fail_to_connect();
    if (wait(state == PGRES_POLLING_READING ? POLLIN : POLLOUT)) {
      state = PQconnectPoll(link_.get());
    } else if (patience.count() > 0 && now() > deadline) {
      ::shutdown(PQsocket(link_.get()), SHUT_RDWR);  // libpq then tries the next host
      deadline = now() + patience;
    }
  }
  has_logged_in_ = true;
  check(PQsetnonblocking(link_.get(), 1) == 0 ? 1 : 0);
}

// After the first login, a refusal may be temporary, as during a change of the password.
void Connection::fail_to_connect() {
  const std::string why = PQerrorMessage(link_.get());
  const auto says = [&why](const char* text) { return why.find(text) != std::string::npos; };
  const bool is_refused = PQconnectionNeedsPassword(link_.get()) != 0 || why.starts_with("invalid ") ||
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

void Connection::flush() {
  for (int left = 0; (left = PQflush(link_.get())) != 0;) {
    check(left);
    if (wait(POLLIN | POLLOUT)) check(PQconsumeInput(link_.get()));
  }
}

Result Connection::next_result() {
  flush();
  while (PQisBusy(link_.get()) != 0) {
    if (wait(POLLIN)) check(PQconsumeInput(link_.get()));
  }
  return Result(PQgetResult(link_.get()));
}

Result Connection::last_result() {
  Result last;
  Result failed;
  while (Result result = next_result()) {
    const ExecStatusType status = PQresultStatus(result.get());
    if (status == PGRES_COPY_IN) return result;
    if (!failed) (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK ? last : failed) = std::move(result);
    if (PQstatus(link_.get()) == CONNECTION_BAD) break;
  }
  if (failed) throw_error_of(failed);
  check(last && PQstatus(link_.get()) == CONNECTION_OK ? 1 : 0);
  return last;
}

void Connection::throw_error_of(const Result& result) {
  const auto field = [&result](int which) {
    const char* const text = PQresultErrorField(result.get(), which);
    return std::string(text != nullptr ? text : "");
  };
  const std::string code = field(PG_DIAG_SQLSTATE);
  if (code.empty()) fail(PQresultErrorMessage(result.get()));
  const std::string detail = field(PG_DIAG_MESSAGE_DETAIL);
  const std::string text = field(PG_DIAG_MESSAGE_PRIMARY) + " (" + code + ")" + (detail.empty() ? "" : ". " + detail);
  if ((!address_.lock_timeout && has_class(code, {"08", "40", "53", "57", "58", "55P03", "55006", "25006", "25P03"})) ||
      PQstatus(link_.get()) == CONNECTION_BAD)
    fail(text);
  throw ServerError(message(text), code, field(PG_DIAG_SOURCE_FUNCTION));
}

void Connection::run(const std::string& statements) {
  check(PQsendQuery(link_.get(), statements.c_str()));
  last_result();
}

Result Connection::ask(const std::string& statement, std::span<const char* const> parameters, bool wants_binary) {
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
