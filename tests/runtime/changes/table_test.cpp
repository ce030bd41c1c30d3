#include "penstock/table.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <stdexcept>
#include <vector>

#include "penstock/event_time.hpp"
#include "tests/runtime/changes/shop.hpp"
#include "tests/runtime/stream_support.hpp"

namespace penstock::table_tests {
namespace {

using namespace std::chrono_literals;
using matchers::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(TableProperty, RandomChangesGiveTheResultsOfAComputationFromNothing) {
  std::size_t compared = 0;
  for (std::uint64_t seed = 0; seed < 120 && !HasFailure(); ++seed) {
    VirtualLoop loop;
    const Stream<Change<Order>> orders(loop);
    const Stream<Change<Customer>> customers(loop);
    Results results;
    build_shop(orders, customers, results);
    Database database(seed);
    for (int burst = 0; burst < 25; ++burst) {
      for (long changes = 1 + database.pick(20); changes > 0; --changes) {
        if (database.pick(4) == 0) {
          customers.emit(database.change_customer());
        } else {
          orders.emit(database.change_order());
        }
      }
      loop.advance(200ms);
      EXPECT_EQ(results, database.recomputed()) << "seed " << seed << ", burst " << burst;
      compared += results.size();
    }
  }
  EXPECT_GT(compared, 20'000U);
}

struct Account {
  int id = 0;
  std::string owner = {};
  long balance = 0;
};
using Edit = Change<Account>;

struct Tables : ::testing::Test {
  // Notes each change as "+ROW" or "-ROW".
  template <class K, class Row, class Describe>
  void watch(const Table<K, Row>& table, Describe describe) {
    table.sink([this, describe](const Change<Row>& change) {
      seen.push_back((change.is_deletion() ? "-" : "+") + describe(change.row));
    });
  }
  void watch(const Table<int, Account>& table) {
    watch(table, [](const Account& row) { return std::to_string(row.id) + row.owner + std::to_string(row.balance); });
  }
  template <class Value>
  void watch(const Table<std::string, KeyedTotal<std::string, Value>>& table) {
    watch(table, [](const auto& total) { return total.key + ::testing::PrintToString(total.value); });
  }

  // Returns the sorted results of one burst.
  std::vector<std::string> burst(const std::vector<Edit>& changes) {
    for (const Edit& change : changes) edits.emit(change);
    loop.advance(200ms);
    std::ranges::sort(seen);
    return std::exchange(seen, {});
  }
  std::string error_of(const Edit& change) {
    try {
      edits.emit(change);
    } catch (const Error& error) {
      return error.what();
    }
    return "";
  }

  VirtualLoop loop;
  std::vector<std::string> seen;
  const Stream<Edit> edits{loop};
  const Table<int, Account> accounts = edits.table(&Account::id);
};

TEST_F(Tables, EmitOneChangeForEachKeyOfABurst) {
  watch(accounts);
  EXPECT_THAT(burst({{{1, "a", 1}}, {{1, "a", 2}}, {{2, "b", 3}}}), ElementsAre("+1a2", "+2b3"));
  EXPECT_THAT(burst({{{1, "a", 5}}, {{1, "a", 2}}}), IsEmpty());
  EXPECT_THAT(burst({Edit::deletion({.id = 2}), Edit::deletion({.id = 9})}), ElementsAre("-2b3"));
  EXPECT_THAT(burst({Edit::deletion({.id = 2}), {.kind = ChangeKind::kNone}}), IsEmpty());
}

TEST_F(Tables, EndABurstWithoutPausesAfterASecond) {
  watch(accounts);
  for (long i = 0; i < 250; ++i) {
    edits.emit({{1, "a", i}});
    loop.advance(10ms);
  }
  EXPECT_EQ(seen.size(), 2U);
}

TEST_F(Tables, EndABurstForDrainAndAtTheEnd) {
  watch(accounts);
  edits.emit({{1, "a", 1}});
  edits.drain();
  EXPECT_THAT(seen, ElementsAre("+1a1"));
  edits.emit({{1, "a", 2}});
  edits.close();
  EXPECT_THAT(seen, ElementsAre("+1a1", "+1a2"));
}

TEST_F(Tables, EmitTheDeletionsOfABurstFirst) {
  watch(accounts);
  burst({{{5, "a", 1}}});
  for (const Edit& change : {Edit{{1, "a", 1}}, Edit::deletion({.id = 5}), Edit{{9, "b", 1}}}) edits.emit(change);
  edits.drain();
  EXPECT_EQ(seen.front(), "-5a1");
}

TEST_F(Tables, GiveASlowSinkFewerChangesAndDoNotWaitForIt) {
  std::vector<long> balances;
  accounts.sink([&](const Edit& change) {
    balances.push_back(change.row.balance);
    return testing::pass_time(loop, 10s);
  });
  for (long i = 1; i <= 30; ++i) burst({{{1, "a", i}}});
  EXPECT_EQ(loop.elapsed(), 6s);
  edits.drain();
  EXPECT_THAT(balances, ElementsAre(1, 30));
}

TEST_F(Tables, TakePlainRowsAsUpserts) {
  const Stream<Account> rows(loop);
  watch(rows.table(&Account::id));
  rows.emit({1, "a", 1});
  rows.emit({1, "b", 2});
  EXPECT_THAT(burst({}), ElementsAre("+1b2"));
}

TEST_F(Tables, DeleteAGroupWithItsLastRowButNotAtASumOfZero) {
  watch(accounts.by(&Account::owner).sum(&Account::balance));
  EXPECT_THAT(burst({{{1, "a", 5}}, {{2, "a", -5}}}), ElementsAre("+a0"));
  EXPECT_THAT(burst({{{1, "b", 5}}}), ElementsAre("+a-5", "+b5"));
  EXPECT_THAT(burst({Edit::deletion({.id = 2})}), ElementsAre("-a-5"));
}

TEST_F(Tables, ForgetAnInfinityOrANanThatHasLeftItsGroup) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  constexpr std::array kValues{std::numeric_limits<double>::quiet_NaN(), kInfinity, -kInfinity, 0.5};
  const auto value_of = [kValues](const Account& row) { return kValues.at(static_cast<std::size_t>(row.id)); };
  watch(accounts.by(&Account::owner).sum(value_of));
  EXPECT_THAT(burst({{{0, "a"}}, {{1, "a"}}, {{2, "a"}}, {{3, "a"}}}), ElementsAre("+anan"));
  EXPECT_THAT(burst({Edit::deletion({.id = 0})}), IsEmpty());
  EXPECT_THAT(burst({Edit::deletion({.id = 1})}), ElementsAre("+a-inf"));
  EXPECT_THAT(burst({Edit::deletion({.id = 2})}), ElementsAre("+a0.5"));
}

TEST_F(Tables, SkipMissingValuesInSums) {
  const auto credit = [](const Account& row) { return row.balance > 0 ? std::optional(row.balance) : std::nullopt; };
  watch(accounts.by(&Account::owner).mean(credit));
  watch(accounts.by(&Account::owner).sum(credit));
  EXPECT_THAT(burst({{{1, "a", 4}}, {{2, "a", -1}}, {{3, "a", 2}}}), ElementsAre("+a(3)", "+a(6)"));
  EXPECT_THAT(burst({Edit::deletion({.id = 1}), Edit::deletion({.id = 3})}), ElementsAre("+a(nullopt)", "+a(nullopt)"));
}

TEST_F(Tables, HaveNoSumForAGroupWhileItOverflows) {
  constexpr long kLargest = std::numeric_limits<long>::max();
  watch(accounts.by(&Account::owner).sum(&Account::balance));
  burst({{{1, "a", kLargest}}});
  EXPECT_THAT(error_of({{2, "a", 3}}), HasSubstr("overflow"));
  EXPECT_THAT(burst({}), ElementsAre("-a" + std::to_string(kLargest)));
  EXPECT_THAT(burst({Edit::deletion({.id = 1})}), ElementsAre("+a3"));
}

TEST_F(Tables, LeaveNoStaleResultOfARowWhoseFunctionThrows) {
  const auto checked = [](const Account& row) { return row.balance >= 0 ? row : throw std::runtime_error("in debt"); };
  watch(accounts.map(checked).on_error(ErrorPolicy::skip()));
  EXPECT_THAT(burst({{{1, "a", 4}}}), ElementsAre("+1a4"));
  EXPECT_THAT(burst({{{1, "a", -4}}}), ElementsAre("-1a4"));
  EXPECT_THAT(burst({{{1, "a", 6}}}), ElementsAre("+1a6"));
}

TEST_F(Tables, JoinWithThemselves) {
  const auto parent = [](const Account& row) { return row.id / 10; };
  watch(accounts.join(accounts, parent), [](const auto& pair) { return pair.first.owner + pair.second.owner; });
  EXPECT_THAT(burst({{{12, "c"}}, {{1, "p"}}, {{0, "r"}}}), ElementsAre("+cp", "+pr", "+rr"));
  EXPECT_THAT(burst({Edit::deletion({.id = 1})}), ElementsAre("-cp", "-pr"));
}

TEST_F(Tables, KeepTheOldValuesThatAChangeLeavesOut) {
  watch(accounts);
  burst({{{1, "a", 1}}});
  EXPECT_THAT(burst({{.row = {1, "unknown", 2}, .missing = 0b010}}), ElementsAre("+1a2"));
  EXPECT_THAT(error_of({.row = {2, "unknown", 2}, .missing = 0b010}), HasSubstr("leaves out the value of 'owner'"));
}

TEST_F(Tables, RefuseADeletionThatLacksTheirKey) {
  edits.table(&Account::owner);
  burst({{{0, "", 1}}, {{1, "a", 1}}});
  EXPECT_THAT(error_of({.row = {1}, .kind = ChangeKind::kDeletion, .missing = 0b110}),
              HasSubstr("Give table() the primary key"));
}

TEST_F(Tables, OrderATruncationAmongTheChangesOfOtherPartitions) {
  watch(accounts);
  burst({{.row = {1, "early"}, .position = 10}, {.row = {2, "later"}, .position = 30}});
  EXPECT_THAT(burst({{.kind = ChangeKind::kTruncation, .position = 20},
                     {.row = {3, "early"}, .position = 15},
                     {.row = {4, "later"}, .position = 25}}),
              ElementsAre("+4later0", "-1early0"));
}

TEST_F(Tables, RefuseARowBeyondTheirLimit) {
  watch(edits.table(&Account::id, {.max_rows = 1}));
  burst({{{1, "a", 1}}, {{1, "a", 2}}});
  EXPECT_THAT(error_of({{2, "b", 1}}), HasSubstr("Raise max_rows"));
  EXPECT_THAT(burst({Edit::deletion({.id = 1}), {{2, "b", 1}}}), ElementsAre("+2b1", "-1a2"));
  EXPECT_THROW(edits.table(&Account::id, {.max_rows = 0}), Error);
}

TEST_F(Tables, TakeAStreamWithEventTimeAndKeepItsLateChanges) {
  const auto time_of = [](const Edit& change) { return EventTime(std::chrono::seconds(change.row.balance)); };
  watch(edits.event_time(time_of).table(&Account::id));
  EXPECT_THAT(burst({{{1, "a", 100}}, {{2, "b", 1}}}), ElementsAre("+1a100", "+2b1"));
}

}  // namespace
}  // namespace penstock::table_tests
