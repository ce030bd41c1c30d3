// A PostgreSQL server for all cases of a test program.
#pragma once

#include <gmock/gmock.h>
#include <libpq-fe.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>

#include "penstock/connectors/postgres.hpp"
#include "tests/runtime/persist/support.hpp"
#include "tests/support/deadline.hpp"

namespace penstock::postgres_tests {

using namespace std::chrono_literals;
using persist_tests::refusal_of;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

inline bool soon(const std::function<bool()>& condition) {
  for (const auto end = std::chrono::steady_clock::now() + kDeadline; !condition(); std::this_thread::sleep_for(10ms)) {
    if (std::chrono::steady_clock::now() > end) return false;
  }
  return true;
}

class Session {
 public:
  explicit Session(const std::string& address) : link_(PQconnectdb(address.c_str()), PQfinish) {
    PQsetNoticeProcessor(
        link_.get(), [](void* /*unused*/, const char* /*notice*/) {}, nullptr);
  }

  // Returns the last result as "a,b;c,d".
  std::string operator()(const std::string& statements) const {
    const std::unique_ptr<PGresult, void (*)(PGresult*)> result(PQexec(link_.get(), statements.c_str()), PQclear);
    if (PQresultStatus(result.get()) == PGRES_FATAL_ERROR) throw std::runtime_error(PQerrorMessage(link_.get()));
    std::string text;
    for (int row = 0; row < PQntuples(result.get()); ++row) {
      for (int column = 0; column < PQnfields(result.get()); ++column)
        text.append(column > 0 ? "," : row > 0 ? ";" : "").append(PQgetvalue(result.get(), row, column));
    }
    return text;
  }

 private:
  std::unique_ptr<PGconn, void (*)(PGconn*)> link_;
};

class Server {
 public:
  Server() = default;
  ~Server() { crash(); }
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  std::string address() const { return "host=" + folder_.string() + " port=5432 dbname=postgres user=postgres"; }
  void start() {
    if (process_ != 0) return;
    std::array<std::string, 3> words{POSTGRES_SCRIPT, folder_.string(), "-F"};
    std::array<char*, 4> arguments{words[0].data(), words[1].data(), words[2].data()};
    if (::posix_spawn(&process_, POSTGRES_SCRIPT, nullptr, nullptr, arguments.data(), environ) != 0 ||
        !soon([this] { return PQping(address().c_str()) == PQPING_OK; }))
      throw std::runtime_error("PostgreSQL does not start: " + persist_tests::content_of(folder_ / "log"));
  }
  void crash() {
    if (process_ == 0) return;
    ::kill(process_, SIGQUIT);
    ::waitpid(std::exchange(process_, 0), nullptr, 0);
  }

 private:
  TempFolder folder_;
  pid_t process_ = 0;
};

struct PostgresCase : persist_tests::PersistCase {
  PostgresCase() {
    server().start();
    sql("drop schema public cascade; create schema public");
  }
  static Server& server() {
    static Server only;
    return only;
  }
  std::string sql(const std::string& statements) const { return Session(db)(statements); }

  const std::string db = server().address();
  persist_tests::LoggedProblems log;
};

struct Item {
  long id = 0;
  std::string name;
  bool operator==(const Item&) const = default;
};

}  // namespace penstock::postgres_tests
