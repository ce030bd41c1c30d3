// Runs the statements of persist() on one connection to PostgreSQL, and reports each answer, because an answer proves
// that the session still has its lock. It also sets up such a session, and refuses a proxy that would break the lock.
#include "runtime/connectors/postgres/state/session.hpp"

#include <unistd.h>

#include <array>
#include <charconv>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::postgres {
namespace {

// This query returns the id of the server's process that serves the session.
constexpr const char* kOwnProcess = "SELECT pg_backend_pid()";

// This query sets up a session that takes a lock. Output is published after a commit, so a crash or a failover must not
// take that commit back. The query skips the settings that an older server lacks.
constexpr const char* kSessionSettings =
    "SELECT set_config(name, value, false) FROM (VALUES ('idle_session_timeout', $1), "
    "('idle_in_transaction_session_timeout', $1), ('tcp_user_timeout', $1), ('application_name', 'penstock ' || $2), "
    "('statement_timeout', '0'), ('lock_timeout', '0'), ('transaction_timeout', '0'), ('jit', 'off'), "
    "('default_transaction_isolation', 'read committed'), "
    "('synchronous_commit', regexp_replace(current_setting('synchronous_commit'), 'off|local', 'on'))) AS wanted "
    "(name, value) WHERE current_setting(name, true) IS NOT NULL";

}  // namespace

std::uint64_t number_in_cell(const Result& result, int row, int column) {
  const std::string_view text = cell_of(result, row, column);
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

StateSession::StateSession(const Address& address, std::function<bool()> is_cancelled, Answered answered)
    : address_(address),
      is_cancelled_(std::move(is_cancelled)),
      answered_(std::move(answered)),
      connection_(address, [this] { return is_late(); }) {}

std::string StateSession::name_of_copy() {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  return detail::valid_utf8(host.data()) + ":" + std::to_string(::getpid());
}

// Returns whether the current statement must be cancelled. TCP finds a dead server much earlier than this limit, which
// is for a proxy that swallows statements.
bool StateSession::is_late() const {
  constexpr std::chrono::seconds kLongestStatement{60};
  return is_cancelled_() ||
         detail::Lease::now() - sent_ > kLongestStatement + address_.lock_timeout.value_or(kLongestStatement);
}

void StateSession::open() {
  sent_ = detail::Lease::now();
  connection_.close();
  connection_.open();
  if (!address_.lock_timeout) return;
  process_ = number_in_cell(ask(kOwnProcess), 0, 0);
  // A pooler announces a made-up process id at the login, so a difference reveals it.
  if (std::cmp_not_equal(process_, connection_.announced_process())) check_pooler();
  ask(kSessionSettings, {std::to_string(address_.lock_timeout->count()), name_of_copy()});
}

// Throws Error if a pooler shares the server's process among clients. A pooler in session mode does no harm. Any other
// lends the idle process to a second client, or changes it.
void StateSession::check_pooler() {
  constexpr int kRounds = 5;
  Connection second(address_, [this] { return is_late(); });
  second.open();
  // ping() throws if this session has got another process.
  for (int round = 0; round < kRounds; ++round) {
    ping();
    if (number_in_cell(second.ask(kOwnProcess), 0, 0) == process_) refuse_pooler();
    ping();
  }
}

void StateSession::refuse_pooler() {
  close();
  throw Error(
      message("the address leads to a pooler that shares sessions, such as PgBouncer in transaction mode. That breaks "
              "the lock of the state. Connect to the server itself, or use session mode"));
}

void StateSession::ping() {
  sent_ = detail::Lease::now();
  if (number_in_cell(connection_.ask(kOwnProcess), 0, 0) != process_) refuse_pooler();
  answered_(sent_);
}

void StateSession::run(const std::string& statements) {
  sent_ = detail::Lease::now();
  connection_.run(statements);
  answered_(sent_);
}

Result StateSession::ask(const std::string& statement, const std::vector<std::string>& parameters, bool wants_binary) {
  std::vector<const char*> texts;
  for (const std::string& parameter : parameters) texts.push_back(parameter.c_str());
  sent_ = detail::Lease::now();
  Result result = connection_.ask(statement, texts, wants_binary);
  answered_(sent_);
  return result;
}

void StateSession::copy(const std::string& statement, std::string bytes) {
  sent_ = detail::Lease::now();
  connection_.copy(statement, [&bytes](std::string& text) {
    // All bytes go as one piece, and false says that no further piece follows.
    text.swap(bytes);
    return false;
  });
  answered_(sent_);
}

}  // namespace penstock::postgres
