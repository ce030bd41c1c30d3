#include <any>
#include <cmath>
#include <future>
#include <limits>
#include <map>
#include <optional>
#include <vector>

#include "tests/runtime/postgres/server.hpp"

namespace penstock::postgres_tests {
namespace {

struct ToPostgres : PostgresCase {
  ToPostgres() { sql("create table items (id bigint primary key, name varchar(5) check (name <> 'bad'))"); }

  // Returns the ids of the rows that have failed.
  std::string write(const std::vector<Item>& items, const ToPostgresOptions& options = {},
                    const std::string& table = "items") {
    const VirtualLoop loop;
    const auto in = from_iterable(items, {.loop = loop}).named("in");
    const Stream<Failure> errors;
    std::string failed;
    errors.sink(
        [&](const Failure& failure) { failed += std::to_string(std::any_cast<Item>(failure.element).id) + " "; });
    in.pipe(to_postgres(db, table, options)).named("out").on_error(ErrorPolicy::dead_letter(errors));
    const TempFolder own;
    in.persist(own / "state.db");
    EXPECT_EQ(run(in), 0) << log.text;
    return failed;
  }

  template <class T = Item>
  static std::string error_at_start(const std::string& connection, const std::string& table,
                                    const ToPostgresOptions& options = {}) {
    const Stream<T> in;
    in.pipe(to_postgres(connection, table, options)).named("out").on_error(ErrorPolicy::skip());
    const TempFolder own;
    in.persist(own / "state.db");
    return refusal_of([&] { in.drain(); });
  }

  static std::vector<Item> numbered(long count) {
    std::vector<Item> items;
    while (std::ssize(items) < count) items.push_back({std::ssize(items), "x"});
    return items;
  }
};

struct Place {
  std::string city;
  int floor = 0;
  bool operator==(const Place&) const = default;
};
struct Everything {
  int order_id = 0;
  std::string text;
  std::string bytes;
  std::optional<std::string> note;
  double real = 0;
  double price = 0;
  bool flag = false;
  std::chrono::sys_time<std::chrono::microseconds> time;
  std::chrono::sys_seconds plain_time;
  std::chrono::year_month_day day;
  std::vector<std::optional<std::string>> tags;
  Place place;
  bool operator==(const Everything&) const = default;
};

TEST_F(ToPostgres, WritesAndReadsEveryKindOfValueAndQuotesNames) {
  using namespace std::chrono;
  sql(R"(alter database postgres set timezone = 'Asia/Tokyo'; alter database postgres set datestyle = 'SQL, DMY';
         create table "Odd ""; table" (serial serial, "Order ID" int unique, text text, bytes bytea, note text, real float8,
         price numeric, flag bool, time timestamptz, plain_time timestamp, day date, tags text[], place jsonb))");
  const sys_days day = 2026y / 3 / 4;
  const std::vector<Everything> rows{
      {1,
       "'); drop table items; --\t\\N\r\n\\.\n\"é",
       std::string(std::string_view("\0\\\xff", 3)),
       std::nullopt,
       0.1,
       1.234,
       true,
       day + 5h + 7us,
       day + 23h,
       day,
       {"a,\"b\\", std::nullopt, "NULL", ""},
       {"Köln", 3}},
      {2, "", "", "", -std::numeric_limits<double>::infinity(), -1e20, false, {}, {}, 1970y / 1 / 1, {}, {}}};
  for (const std::vector<std::string>& key : {std::vector<std::string>(), {"order_id"}}) {
    const auto in = from_iterable(rows);
    in.pipe(to_postgres(db, "public.Odd \"; table", {.key = key}));
    EXPECT_EQ(run(in), 0) << log.text;
    const auto out = from_postgres<Everything>(db, R"(select * from "Odd ""; table" order by 2;)");
    std::vector<Everything> read;
    out.sink([&](const Everything& row) { read.push_back(row); });
    EXPECT_EQ(run(out), 0) << log.text;
    EXPECT_TRUE(read == rows);
  }
  sql("alter database postgres reset all");
}

TEST_F(ToPostgres, FailsEachBadRowAlone) {
  const std::vector<Item> items{{1, "a"},    {2, "bad"}, {3, "too long"}, {4, std::string{'a', '\0', 'b'}},
                                {5, "\xff"}, {6, "b"},   {1, "c"}};
  EXPECT_EQ(write(items), "2 3 4 5 1 ");
  EXPECT_EQ(sql("select * from items order by id"), "1,a;6,b");
  EXPECT_EQ(write(items, {.key = {"id"}}), "2 3 4 5 ");
  EXPECT_EQ(sql("select * from items order by id"), "1,c;6,b");
}

TEST_F(ToPostgres, KeepsTheLastGoodRowOfAKey) {
  EXPECT_EQ(write({{1, "a"}, {1, "b"}, {2, "c"}, {1, "bad"}, {1, "bad"}}, {.key = {"id"}}), "1 1 ");
  EXPECT_EQ(sql("select * from items order by id"), "1,b;2,c");
}

TEST_F(ToPostgres, FindsRowsThatADeferredConstraintOrATriggerRefuses) {
  sql(R"(create table known (id bigint primary key); insert into known values (1), (3);
         alter table items add foreign key (id) references known deferrable initially deferred;
         create function refuse() returns trigger language plpgsql as $$ begin raise 'no'; end $$;
         create trigger refuse before insert on items for each row when (new.id = 3) execute function refuse();
         create view seen as select * from items)");
  EXPECT_EQ(write({{1, "a"}, {2, "b"}, {3, "c"}}, {}, "seen"), "2 3 ");
  EXPECT_EQ(sql("select id from items"), "1");
}

TEST_F(ToPostgres, FailsARowAloneThatRowSecurityOrATriggerWithItsOwnCodeRefuses) {
  sql(R"(drop role if exists tenant; create role tenant login; grant usage on schema public to tenant;
         grant insert on items to tenant; alter table items enable row level security;
         create policy own on items with check (id <> 2);
         create function refuse() returns trigger language plpgsql as $$ begin raise 'no' using errcode = 'U0001'; end $$;
         create trigger refuse before insert on items for each row when (new.id = 3) execute function refuse())");
  const auto in = from_iterable(numbered(5));
  in.pipe(to_postgres(db + " user=tenant", "items")).on_error(ErrorPolicy::skip());
  EXPECT_EQ(run(in), 0) << log.text;
  EXPECT_EQ(sql("select id from items order by id"), "0;1;4");
}

TEST_F(ToPostgres, WritesADayAsMidnightInUtc) {
  struct Day {
    std::chrono::year_month_day day;
    std::vector<std::chrono::year_month_day> more;
  };
  sql("create table days (day timestamptz, more timestamptz[])");
  const auto in = from_iterable(std::vector{Day{std::chrono::year{1970} / 1 / 2, {std::chrono::year{1970} / 1 / 2}}});
  in.pipe(to_postgres(db + " options='-c timezone=Asia/Tokyo'", "days"));
  EXPECT_EQ(run(in), 0) << log.text;
  EXPECT_EQ(sql("select extract(epoch from day)::int from days where more[1] = day"), "86400");
}

TEST_F(ToPostgres, ExplainsAWrongSetupAtTheStart) {
  struct Other {
    long id;
    int colour;
  };
  struct Timed {
    std::chrono::sys_seconds id;
  };
  struct Named {
    std::string name;
  };
  sql("drop role if exists guarded; create role guarded login password 'right secret'; grant usage on schema public to "
      "guarded");
  const std::string guarded = db + " user=guarded password='right secret'";
  EXPECT_THAT(error_at_start(db, "Items"), HasSubstr("to_postgres('Items'): the table does not exist"));
  EXPECT_THAT(error_at_start<Other>(db, "items"), HasSubstr("no column for the member 'colour'"));
  EXPECT_THAT(error_at_start<Timed>(db, "items"), HasSubstr("has the type 'bigint', which does not fit"));
  EXPECT_THAT(error_at_start<Named>(db, "items"), HasSubstr("the column 'id' is NOT NULL"));
  EXPECT_THAT(error_at_start(db, "items", {.key = {"name"}}), HasSubstr("no unique or exclusion constraint"));
  EXPECT_THAT(error_at_start(db, "items", {.key = {"size"}}), HasSubstr("no member has that name"));
  EXPECT_THAT(error_at_start(guarded, "items"), HasSubstr("permission denied for table items"));
  sql("grant insert on items to guarded");
  EXPECT_THAT(error_at_start(guarded, "items"), HasSubstr("CREATE TABLE \"public\".penstock_markers"));
  EXPECT_THAT(error_at_start(db + " dbname=none", "items"), HasSubstr("\"none\" does not exist"));
  EXPECT_THAT(error_at_start(guarded + " password=wrong-secret", "items"), HasSubstr("authentication failed"));
  EXPECT_THAT(log.text, Not(HasSubstr("secret")));
  for (const char* wrong :
       {"postgresql://me:a@secret@localhost/db", "postgresql://me:a/secret@localhost/db", "password=a secret"})
    EXPECT_THAT(refusal_of([&] { to_postgres(wrong, "items"); }),
                AllOf(HasSubstr("is invalid"), Not(HasSubstr("secret"))));
  EXPECT_THAT(refusal_of([&] { to_postgres(db, "items", {.at_once = true}); }), HasSubstr("needs a key"));
}

TEST_F(ToPostgres, SendsUpsertsAtOnceIfAsked) {
  const Stream<Item> in;
  in.pipe(to_postgres(db, "items", {.key = {"id"}, .at_once = true})).named("out");
  in.persist("state.db", {.every = 1h});
  in.emit({1, "a"});
  EXPECT_TRUE(soon([&] { return sql("select name from items") == "a"; }));
  in.close();
}

TEST_F(ToPostgres, LosesAndDoublesNothingWhenTheServerCrashes) {
  sql("alter table items drop constraint items_pkey");
  const Stream<Item> in;
  in.pipe(to_postgres(db, "items", {.max_rows = 5000, .reconnect = {.longest_pause = 100ms}})).named("out");
  in.persist("state.db", {.every = 5ms});
  for (const Item& item : numbered(9000)) {
    in.emit(item);
    if (item.id % 3000 == 1500) server().crash();
    if (item.id % 3000 == 1600) server().start();
  }
  in.close();
  EXPECT_EQ(sql("select count(*), count(distinct id) from items"), "9000,9000");
}

// The server has committed, and waits for a standby that does not exist.
TEST_F(ToPostgres, DoublesNothingIfTheAnswerToACommitIsLost) {
  sql("alter table items drop constraint items_pkey");
  const auto set_standby = [&](const std::string& name) {
    sql("alter system set synchronous_standby_names = '" + name + "'");
    server().crash();
    server().start();
  };
  const std::string waiting = "select count(*) from pg_stat_activity where wait_event = 'SyncRep' and query = 'COMMIT'";
  sql(R"(create function slow() returns trigger language plpgsql as $$ begin set local synchronous_commit = on; return new; end $$;
         create trigger slow before insert on items for each row execute function slow())");
  set_standby("none");
  const Stream<Item> in;
  in.pipe(to_postgres(db + " options='-c synchronous_commit=local'", "items")).named("out");
  in.persist("state.db", {.every = 5ms});
  in.emit({1, "a"});
  EXPECT_TRUE(soon([&] { return sql(waiting) == "1"; }));
  set_standby("");
  in.close();
  EXPECT_EQ(sql("select * from items"), "1,a");
  EXPECT_THAT(log.text, HasSubstr("waits for the end of an outage"));
}

TEST_F(ToPostgres, EndsAtASignalWhileTheServerMakesItWait) {
  const Session blocker(db);
  for (const bool is_blocked : {true, false}) {
    blocker(is_blocked ? "begin; lock table items" : "commit");
    const auto body = [is_blocked](Emitter<Item> out) -> asio::awaitable<void> {
      const Item item{1, "a"};
      if (is_blocked) co_await out.emit(item);
      std::raise(SIGINT);
      co_await out.pause(1h);
    };
    const auto in = from_coroutine<Item>(body).named("in");
    in.pipe(to_postgres(db, "items")).named("out");
    in.persist("state.db");
    EXPECT_EQ(run(in), 0);
  }
  EXPECT_EQ(sql("select * from items"), "1,a");
}

}  // namespace
}  // namespace penstock::postgres_tests
