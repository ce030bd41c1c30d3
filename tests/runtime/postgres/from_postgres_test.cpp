#include <optional>
#include <vector>

#include "tests/runtime/postgres/server.hpp"

namespace penstock::postgres_tests {
namespace {

struct FromPostgres : PostgresCase {
  FromPostgres() {
    sql("create table items as select i::bigint as id, 'x' as name, i / 7 as week from generate_series(0, 4999) i");
  }

  // Writes the ids into a file, and returns the exit code. at(id) runs for each row.
  int copy_ids(const FromPostgresOptions& options, const std::function<void(long)>& at) {
    const auto in = from_postgres<Item>(db, "select * from items order by id", options).named("in");
    in.map([&](const Item& item) { return at(item.id), std::to_string(item.id); }).sink_to_textfile("ids").named("out");
    in.persist("state.db");
    return run(in);
  }
  static void expect_each_id_once(std::size_t count) {
    std::ifstream file("ids");
    std::vector<long> ids{std::istream_iterator<long>(file), {}};
    std::ranges::sort(ids);
    EXPECT_EQ(ids.size(), count);
    EXPECT_EQ(std::ranges::adjacent_find(ids), ids.end());
  }
  void disconnect() const {
    sql("select pg_terminate_backend(pid, 30000) from pg_stat_activity where application_name = 'penstock'");
  }
};

TEST_F(FromPostgres, ContinuesAfterAnOutageAndARestart) {
  for (const char* position : {"", "week"}) {
    const persist_tests::InFolder own;
    const auto disturb = [&](long id) {
      if (id == 100 || id == 3000) disconnect();
      if (id == 1000) std::raise(SIGINT);
    };
    copy_ids({.position = position}, disturb);
    EXPECT_EQ(copy_ids({.position = position}, disturb), 0) << log.text;
    EXPECT_EQ(copy_ids({.position = position}, disturb), 0) << log.text;
    expect_each_id_once(5000);
  }
  EXPECT_THAT(log.text, HasSubstr("'in' waits for the end of an outage"));
  EXPECT_THAT(log.text, HasSubstr("'in' reads again"));
}

TEST_F(FromPostgres, ReadsOnlyNewRowsAfterItsPosition) {
  EXPECT_EQ(copy_ids({.position = "id"}, [](long /*id*/) {}), 0);
  sql("insert into items values (5000, 'y')");
  EXPECT_EQ(copy_ids({.position = "id"}, [](long /*id*/) {}), 0);
  expect_each_id_once(5001);
  EXPECT_EQ(copy_ids({.position = "week"}, [](long /*id*/) {}), 1);
  EXPECT_THAT(log.text, HasSubstr("its option position has changed"));
}

TEST_F(FromPostgres, FailsIfTheEmittedRowsHaveChangedDuringAnOutage) {
  const auto change = [&](long id) {
    if (id != 100) return;
    disconnect();
    sql("delete from items where id = 5");
  };
  EXPECT_EQ(copy_ids({}, change), 1);
  EXPECT_THAT(log.text, HasSubstr("rows of the result have changed"));
}

TEST_F(FromPostgres, ReadsAnEndlessResultPieceByPiece) {
  const auto in = from_postgres<Item>(
      db, "with recursive n(id) as (select 1 union all select id + 1 from n) select id, 'x' as name from n -- no end");
  long last = 0;
  in.slice(0, 10'000).sink([&](const Item& item) { last = item.id; });
  EXPECT_EQ(run(in), 0) << log.text;
  EXPECT_EQ(last, 10'000);
}

TEST_F(FromPostgres, RefreshesTheTableOfALookUpWhichWaitsForTheFirstResult) {
  VirtualLoop loop;
  const auto items = from_postgres<Item>(db, "select * from items", {.refresh = 5s, .loop = loop});
  const Stream<long> ids(loop);
  std::string names;
  int rows = 0;
  items.sink([&](const Item& /*item*/) { ++rows; });
  ids.look_up(items)
      .by([](long id) { return id; }, &Item::id)
      .sink(
          [&](const std::pair<long, std::optional<Item>>& found) { names += found.second ? found.second->name : "?"; });
  items.start();
  ids.emit(4999);
  for (const std::string name : {"y", "y", "x"}) {
    loop.advance(1s);
    sql("update items set name = '" + name + "' where id = 4999");
    loop.advance(4s);
    ids.emit(4999);
  }
  EXPECT_EQ(names, "xyyx");
  EXPECT_EQ(rows, 5002);
  items.stop();
  items.drain();
}

TEST_F(FromPostgres, FailsABadRowAloneAndExplainsAWrongQuery) {
  const auto error_of = [&](const std::string& query, int expected_rows, const FromPostgresOptions& options = {}) {
    const auto in = from_postgres<Item>(db, query, options);
    int rows = 0;
    in.sink([&](const Item& /*item*/) { ++rows; });
    in.start();
    std::string error = refusal_of([&] { in.drain(); });
    EXPECT_EQ(rows, expected_rows);
    return error;
  };
  EXPECT_THAT(error_of("select id, nullif(id, 3)::text as name from items", 4999),
              HasSubstr("cannot read 'name' in the row '3,NULL': it is NULL"));
  EXPECT_THAT(error_of("select 1.5 as id, 'x' as name", 0), HasSubstr("'1.5' is not a whole number"));
  EXPECT_THAT(error_of("select id from items", 0), HasSubstr("no column for the member 'name'"));
  EXPECT_THAT(error_of("select 1 as id, 'a' as _name, 'b' as name_", 0),
              HasSubstr("ambiguous, because the row has '_name' and 'name_'"));
  EXPECT_THAT(error_of("select * from items a join items b on a.id = b.id", 0),
              HasSubstr("ambiguous, because the row has 'id' and 'id'"));
  EXPECT_THAT(error_of("select * from none", 0), HasSubstr("relation \"none\" does not exist"));
  EXPECT_THAT(error_of("select * from items", 0, {.position = "day"}), HasSubstr("no column 'day'"));
}

}  // namespace
}  // namespace penstock::postgres_tests
