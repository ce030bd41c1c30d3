// to_postgres() of a table (table.hpp).
#include <vector>

#include "penstock/table.hpp"
#include "tests/runtime/postgres/server.hpp"

namespace penstock::postgres_tests {
namespace {

struct PostgresTables : PostgresCase {
  PostgresTables() { sql("create table items (id bigint primary key, name text unique)"); }

  // Continues the table with these changes, and returns the rows in the database.
  std::string after(const std::vector<Change<Item>>& changes, const ToPostgresOptions& options = {.key = {"id"}}) {
    const VirtualLoop loop;
    const Stream<Change<Item>> in(loop);
    in.table(&Item::id).named("items").pipe(to_postgres(db, "items", options)).named("out");
    in.persist("state.db");
    for (const Change<Item>& change : changes) in.emit(change);
    in.close();
    return sql("select id, name from items order by id");
  }
};

TEST_F(PostgresTables, AreUpsertedAndDeleted) {
  EXPECT_EQ(after({{{1, "a"}}, {{2, "b"}}, {{1, "c"}}}), "1,c;2,b");
  EXPECT_EQ(after({Change<Item>::deletion({1, ""}), {{2, "d"}}}), "2,d");
  EXPECT_EQ(after({{.kind = ChangeKind::kTruncation}}), "");
}

TEST_F(PostgresTables, LetANewRowTakeOverTheUniqueValueOfADeletedOne) {
  after({{{1, "a"}}});
  EXPECT_EQ(after({{{2, "a"}}, Change<Item>::deletion({1, ""})}), "2,a");
}

TEST_F(PostgresTables, DeleteARowWhoseKeyInTheDatabaseHasChanged) {
  sql("alter table items drop constraint items_pkey");
  after({{{1, "a"}}}, {.key = {"name"}});
  EXPECT_EQ(after({{{1, "b"}}}, {.key = {"name"}}), "1,b");
}

TEST_F(PostgresTables, LoseNoRowWhenTheKeysInTheDatabaseShift) {
  sql("alter table items drop constraint items_pkey");
  const ToPostgresOptions by_name{.key = {"name"}};
  after({{{1, "a"}}, {{2, "b"}}}, by_name);
  EXPECT_EQ(after({{{1, "b"}}, {{2, "a"}}}, by_name), "1,b;2,a");
  after({{{2, "b"}}}, by_name);
  EXPECT_EQ(after({{{1, "c"}}}, by_name), "1,c;2,b");
  after({{{3, "c"}}}, by_name);
  EXPECT_EQ(after({Change<Item>::deletion({3, ""})}, by_name), "1,c;2,b");
  EXPECT_EQ(after({{{4, "b"}}, Change<Item>::deletion({4, ""})}, by_name), "1,c;2,b");
}

TEST_F(PostgresTables, RefuseAGroupWhoseKeyIsNull) {
  sql("create table counts (key text unique, value bigint)");
  const auto in = from_iterable(std::vector<Item>{{1, "a"}});
  const auto nothing = [](const Item& /*item*/) { return std::optional<std::string>(); };
  in.table(&Item::id).by(nothing).count().pipe(to_postgres(db, "counts", {.key = {"key"}}));
  EXPECT_NE(run(in), 0);
  EXPECT_THAT(log.text, HasSubstr("NULLS NOT DISTINCT"));
}

TEST_F(PostgresTables, NeedAKey) {
  EXPECT_THAT(refusal_of([&] { after({}, {}); }), HasSubstr("a table needs a key"));
}

}  // namespace
}  // namespace penstock::postgres_tests
