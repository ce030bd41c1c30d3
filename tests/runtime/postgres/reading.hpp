// Runs a persisted job with a from_postgres() again and again.
#pragma once

#include <algorithm>
#include <functional>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "tests/runtime/postgres/server.hpp"

namespace penstock::postgres_tests {

struct ReadingCase : PostgresCase {
  using Ids = std::vector<long>;

  ReadingCase() { create_table(); }

  // Returns when the session has ended, so the server's statistics have its changes.
  void change(const std::string& statements) const {
    std::string process;
    {
      const Session session(address);
      process = session("select pg_backend_pid()");
      session(statements);
    }
    EXPECT_TRUE(soon([&] { return sql("select pid from pg_stat_activity where pid = " + process).empty(); }));
  }
  void create_table() const {
    change("drop table if exists t cascade; create table t (id bigserial primary key, name text, day int default 1);" +
           insert(100, "old"));
  }
  static std::string insert(int rows, const std::string& name) {
    return "insert into t (name) select '" + name + "' || generate_series(1, " + std::to_string(rows) + ");";
  }
  static Ids from_to(long first, long last) {
    Ids ids(static_cast<std::size_t>(last - first + 1));
    std::iota(ids.begin(), ids.end(), first);
    return ids;
  }
  void use_new_database(const std::string& options) {
    sql("drop database if exists reading with (force)");
    sql("create database reading template template0 " + options);
    address = db + " dbname=reading";
    create_table();
  }

  // Returns the sorted ids of one run, which stops after `most` rows.
  Ids read(const std::string& position = "id", const std::string& query = "select * from t", std::size_t most = 0) {
    log.text.clear();
    names.clear();
    Ids ids;
    const auto in = from_postgres<Item>(address, query, {.position = position});
    in.named("in").on_error(policy).sink([&](const Item& item) {
      ids.push_back(item.id);
      names += item.name + ";";
      at_row(item.id);
      if (ids.size() == most) in.stop();
    });
    in.persist("state.db");
    status = run(in);
    std::ranges::sort(ids);
    return ids;
  }

  std::string address = db;
  ErrorPolicy policy = ErrorPolicy::raise();
  std::function<void(long)> at_row = [](long /*id*/) {};
  std::string names;
  int status = 0;
};

// A source that refreshes when the test says so.
struct Refreshing {
  Refreshing(const std::string& address, const std::string& query, const std::string& position)
      : in(from_postgres<Item>(address, query, {.refresh = 1s, .position = position, .loop = loop})) {
    in.sink([this](const Item& item) { ids.push_back(item.id); });
    in.start();
  }
  ~Refreshing() {
    in.stop();
    loop.advance(1s);
  }
  Refreshing(const Refreshing&) = delete;
  Refreshing& operator=(const Refreshing&) = delete;

  std::vector<long> next(Duration time = 1s) {
    loop.advance(time);
    std::ranges::sort(ids);
    return std::exchange(ids, {});
  }

  VirtualLoop loop;
  std::vector<long> ids;
  const Source<Item> in;
};

}  // namespace penstock::postgres_tests
