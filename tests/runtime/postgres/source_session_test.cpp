// from_postgres() with the settings, encodings, locks and migrations of a server.
#include <optional>

#include "penstock/formats/dead_letter_file.hpp"
#include "tests/runtime/postgres/reading.hpp"

namespace penstock::postgres_tests {
namespace {

struct SourceSession : ReadingCase {
  // Looks up the ids 1 to 3 at the start of a run, and after each change.
  std::string look_up(const std::string& query, Duration refresh, const std::vector<std::string>& changes = {}) {
    VirtualLoop loop;
    const auto table = from_postgres<Item>(db, query, {.refresh = refresh, .position = table_position, .loop = loop});
    const Stream<long> ids(loop);
    std::string found;
    ids.look_up(table.named("table"))
        .by([](long id) { return id; }, &Item::id)
        .named("join")
        .sink([&](const std::pair<long, std::optional<Item>>& row) {
          found += row.second ? row.second->name + " " : "- ";
        });
    ids.persist("state.db");
    table.start();
    for (std::size_t step = 0; step <= changes.size(); ++step) {
      if (step > 0) change(changes[step - 1]);
      loop.advance(3s);
      for (const long id : {1, 2, 3}) ids.emit(id);
    }
    table.stop();
    loop.advance(20s);
    return found;
  }

  std::string table_position;
};

TEST_F(SourceSession, RunsTheQueryWithTheSettingsOfPsqlAndGetsExactValues) {
  address +=
      " options='-c timezone=America/New_York -c datestyle=German -c bytea_output=escape -c extra_float_digits=0'";
  change(
      "alter table t add at timestamptz default '2026-03-04 02:00Z', add real float8 default 0.1::float8 + 0.2,"
      "add bytes bytea default 'ab'; delete from t where id > 2");
  for (const auto& [expression, text] :
       std::vector<std::pair<std::string, std::string>>{{"at::date", "2026-03-03;"},
                                                        {"at::text", "03.03.2026 21:00:00 EST;"},
                                                        {"at", "2026-03-04 02:00:00+00;"},
                                                        {"'01.02.2026'::date", "2026-02-01;"},
                                                        {"real::text", "0.3;"},
                                                        {"real", "0.30000000000000004;"},
                                                        {"bytes::text", "ab;"},
                                                        {"bytes", "ab;"}}) {
    const persist_tests::InFolder own;
    const std::string query = "select id, at, " + expression + " as name from t";
    read("at", query);
    EXPECT_EQ(names, text + text) << log.text;
    EXPECT_EQ(read("at", query), Ids());
  }
  read("", "select extract(day from at) as id, at as name from t where at::date = '03.03.2026'");
  EXPECT_EQ(names, "2026-03-04 02:00:00+00;2026-03-04 02:00:00+00;");
}

TEST_F(SourceSession, LeavesOutTheNewestRowsInLocalTime) {
  address += " options='-c timezone=America/New_York'";
  change(
      "alter table t add created timestamp default now(); update t set created = created - interval '1 day' where id = "
      "1");
  EXPECT_EQ(read("created", "select * from t where created < now() - interval '1 hour'"), Ids{1});
}

TEST_F(SourceSession, FailsARowThatIsNotUtf8AloneAndKeepsAllOfIt) {
  for (const std::string encoding : {"SQL_ASCII", "WIN1252"}) {
    const persist_tests::InFolder own;
    use_new_database("encoding " + encoding);
    address += " client_encoding=UTF8";
    change(R"(update t set name = 'é'; update t set name = repeat('x', 200) || e'\201' where id = 50)");
    policy = dead_letter_file("bad.jsonl");
    EXPECT_EQ(read().size(), 99U) << log.text;
    EXPECT_TRUE(names.starts_with("é;é;"));
    EXPECT_THAT(
        persist_tests::content_of("bad.jsonl"),
        HasSubstr(R"("column":"name","element":"{\"id\":\"50\",\"name\":\")" + std::string(200, 'x') + R"(\\\\x81)"));
    EXPECT_EQ(read(), Ids());
    EXPECT_EQ(std::ranges::count(persist_tests::content_of("bad.jsonl"), '\n'), 1);
  }
}

TEST_F(SourceSession, MakesNoDeadLetterOfAMissingTable) {
  policy = dead_letter_file("bad.jsonl");
  read("id", "select * from absent");
  EXPECT_EQ(status, 1);
  EXPECT_THAT(log.text, HasSubstr("relation \"absent\" does not exist"));
  EXPECT_EQ(persist_tests::content_of("bad.jsonl"), "");
}

TEST_F(SourceSession, LetsAMigrationPassAndStillEmitsItsWholeResult) {
  for (const char* position : {"id", ""}) {
    for (const char* migration : {"drop table t", "create index concurrently on t (name)"}) {
      const persist_tests::InFolder own;
      create_table();
      at_row = [&](long id) {
        if (id == 1) Session(db + " options='-c lock_timeout=60s'")(migration);
      };
      EXPECT_EQ(read(position), from_to(1, 100));
      EXPECT_EQ(log.text, "") << migration;
    }
  }
}

TEST_F(SourceSession, ExplainsAStatementTimeoutAsLongAsItLasts) {
  Refreshing source(db + " options='-c statement_timeout=20'", "select t.* from t, pg_sleep(100)", "");
  source.next();
  EXPECT_THAT(std::exchange(log.text, ""), HasSubstr("raise that limit"));
  source.next(80s);
  EXPECT_THAT(log.text, HasSubstr("raise that limit"));
}

TEST_F(SourceSession, DropsDeletedRowsOfALookUpAlsoAfterARestart) {
  EXPECT_EQ(look_up("select * from t", 1s, {"delete from t where id = 1"}), "old1 old2 old3 - old2 old3 ");
  change("delete from t where id = 2");
  EXPECT_EQ(look_up("select * from t", 1s, {"truncate t"}), "- - old3 - - - ");
}

TEST_F(SourceSession, ReadsTheFiniteTableOfALookUpAgainAfterARestart) {
  EXPECT_EQ(look_up("select * from t", 0s), "old1 old2 old3 ");
  change("delete from t where id = 2; update t set name = 'new' where id = 3");
  EXPECT_EQ(look_up("select * from t", 0s), "old1 - new ");
}

TEST_F(SourceSession, ReadsALookUpWithAPositionAgainIfItsQueryOrTableIsAnotherOne) {
  table_position = "id";
  EXPECT_EQ(look_up("select * from t", 1s), "old1 old2 old3 ");
  EXPECT_EQ(look_up("select * from t where id > 1", 1s), "- old2 old3 ");
  change("drop table t; create table t as select 2 as id, 'new' as name");
  EXPECT_EQ(look_up("select * from t where id > 1", 1s), "- new - ");
}

TEST_F(SourceSession, KeepsTheDateOfALocalMidnightAndFollowsAChangedCompositeType) {
  struct Day {
    std::chrono::year_month_day day;
    std::string text;
    Item item;
  };
  VirtualLoop loop;
  const auto in = from_postgres<Day>(db + " options='-c timezone=Asia/Tokyo'",
                                     "select day_start as day, day_start as text, t as item from t, date_trunc('day', "
                                     "timestamptz '2026-03-04 12:00') day_start where id = 1",
                                     {.refresh = 1s, .loop = loop});
  in.sink([&](const Day& row) {
    EXPECT_EQ(static_cast<unsigned>(row.day.day()), 4U);
    EXPECT_EQ(row.text, "2026-03-03 15:00:00+00");
    names += row.item.name + ";";
  });
  in.start();
  loop.advance(1s);
  change("alter table t drop name, add name text default 'new'");
  loop.advance(1s);
  in.stop();
  in.drain();
  EXPECT_EQ(names, "old1;new;");
}

TEST_F(SourceSession, LooksUpTheLastRowOfAKey) {
  EXPECT_EQ(look_up("select day as id, name from t order by t.id", 1s,
                    {"update t set name = 'edited' where id = 5", "delete from t where id = 100"}),
            "old100 - - old100 - - old99 - - ");
}

TEST_F(SourceSession, WaitsAWhileForTheTableOfALookUpToBeRebuilt) {
  EXPECT_THAT(
      look_up("select * from t", 1s, {"drop table t", "create table t as select 2 as id, 'new' as name", "select"}),
      testing::EndsWith("- new - "));
  EXPECT_THAT(log.text, HasSubstr("relation \"t\" does not exist"));
  EXPECT_THAT(
      refusal_of([&] { look_up("select * from t", 1s, std::vector<std::string>(8, "drop table if exists t")); }),
      HasSubstr("'table' has failed"));
}

}  // namespace
}  // namespace penstock::postgres_tests
