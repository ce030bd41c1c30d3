// Tables (table.hpp) with persist(): kills, changed programs and shards.
#include <cstdlib>
#include <filesystem>
#include <random>
#include <stdexcept>
#include <vector>

#include "tests/runtime/changes/shop.hpp"
#include "tests/runtime/persist/exchange_case.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::table_tests {
namespace {

using namespace std::chrono_literals;
using persist_tests::InFolder;
using persist_tests::refusal_of;
using ::testing::HasSubstr;

// Each run reads both logs from its last snapshot, and is destroyed at a random moment. The results outlive the runs.
TEST(PersistedTables, EndWithTheResultsOfAComputationFromNothingAfterAnyKills) {
  const std::uint64_t seeds = persist_tests::from_environment("PENSTOCK_CRASH_SEEDS", 40);
  for (std::uint64_t seed = 0; seed < seeds && !HasFailure(); ++seed) {
    const InFolder folder;
    Database database(seed);
    std::vector<Change<Order>> order_log;
    std::vector<Change<Customer>> customer_log;
    while (order_log.size() < 200) order_log.push_back(database.change_order());
    while (customer_log.size() < 50) customer_log.push_back(database.change_customer());
    Results results;
    for (int kills = 6; kills >= 0; --kills) {
      VirtualLoop loop;
      const auto orders = from_iterable(order_log, {.loop = loop}).named("order log");
      const auto customers = from_iterable(customer_log, {.loop = loop}).named("customer log");
      // The two logs meet in another order in each run.
      build_shop(orders.rate_limit(1ms * (1 + database.pick(4))), customers.rate_limit(1ms * (2 + database.pick(20))),
                 results);
      orders.persist("state.db", {.every = std::chrono::milliseconds(5 + database.pick(50))});
      if (kills == 0) {
        EXPECT_EQ(run(orders, customers), 0);
      } else {
        orders.start();
        customers.start();
        loop.advance(std::chrono::microseconds(database.pick(150'000)));
      }
    }
    EXPECT_EQ(results, database.recomputed()) << "seed " << seed;
  }
}

struct ChangedTables : persist_tests::PersistCase {
  using Orders = Table<long, Order>;

  // Runs a program on some changes, and returns what its sink has got.
  template <class Program>
  std::vector<std::string> continued(const std::vector<Change<Order>>& changes, const Program& program) {
    VirtualLoop loop;
    const Stream<Change<Order>> in(loop);
    std::vector<std::string> seen;
    const auto note = [&seen](const Change<Order>& change) {
      seen.push_back((change.is_deletion() ? "-" : "+") + std::to_string(change.row.id) + " " +
                     change.row.amount.to_string());
    };
    program(in.table(&Order::id).named("orders"), note);
    in.persist("state.db");
    for (const Change<Order>& change : changes) in.emit(change);
    in.drain();
    in.close();
    std::ranges::sort(seen);
    return seen;
  }
  std::vector<std::string> above(int least, const std::vector<Change<Order>>& changes = {}) {
    return continued(changes, [least](const Orders& orders, const auto& note) {
      orders.filter([least](const Order& order) { return order.amount >= least; }).sink(note).named("large");
    });
  }
  static Change<Order> order(long id, int amount) { return {{.id = id, .amount = amount}}; }
};

TEST_F(ChangedTables, SendNothingAgainAfterARestart) {
  EXPECT_THAT(above(0, {order(1, 5), order(2, 9)}), matchers::ElementsAre("+1 5.00", "+2 9.00"));
  EXPECT_THAT(above(0), ::testing::IsEmpty());
  EXPECT_THAT(above(0, {Change<Order>::deletion({.id = 1})}), matchers::ElementsAre("-1 5.00"));
}

TEST_F(ChangedTables, SendTheDifferenceThatAnotherFilterMakes) {
  above(6, {order(1, 5), order(2, 9)});
  EXPECT_THAT(above(0), matchers::ElementsAre("+1 5.00"));
  EXPECT_THAT(above(10), matchers::ElementsAre("-1 5.00", "-2 9.00"));
}

TEST_F(ChangedTables, GiveANewSinkAllRows) {
  above(6, {order(1, 5), order(2, 9)});
  const auto with_copy = [](const Orders& orders, const auto& note) {
    orders.sink(note).named("copy");
    orders.filter([](const Order& order) { return order.amount >= 6; }).sink(note).named("large");
  };
  EXPECT_THAT(continued({}, with_copy), matchers::ElementsAre("+1 5.00", "+2 9.00"));
}

TEST_F(ChangedTables, SendAChangeAgainWhoseSinkHasFailed) {
  {
    const persist_tests::LoggedProblems log;
    VirtualLoop loop;
    const Stream<Change<Order>> in(loop);
    const auto fail = [](const Change<Order>& /*change*/) { throw std::runtime_error("no luck"); };
    in.table(&Order::id).named("orders").sink(fail).named("large");
    in.persist("state.db", {.every = 1s});
    in.emit(order(1, 5));
    loop.advance(5s);
    EXPECT_THROW(in.close(), std::runtime_error);
  }
  EXPECT_THAT(above(0), matchers::ElementsAre("+1 5.00"));
}

// The source has the rows 0 to count - 1.
std::string run_with_source(long count, const std::string& table, Results& results,
                            const PersistOptions& options = {}) {
  VirtualLoop loop;
  std::vector<Order> rows;
  while (std::ssize(rows) < count) rows.push_back({.id = std::ssize(rows)});
  const auto in = from_iterable(rows, {.loop = loop}).named("in");
  const auto describe = [](const Order& order) { return std::pair(std::to_string(order.id), ""); };
  copy_to(results, "row", in.rate_limit(1s).table(&Order::id).named(table), describe);
  return refusal_of([&] {
    in.persist("state.db", options);
    EXPECT_EQ(run(in), 0);
  });
}

TEST_F(ChangedTables, AreRefusedWithoutTheirRowsUnlessTheirSourceBeginsAgain) {
  Results results;
  run_with_source(3, "rows", results);
  EXPECT_EQ(results.size(), 3U);
  EXPECT_THAT(run_with_source(3, "rows", results, {.forget = {"rows"}}), HasSubstr(R"({.forget = {"rows", "in"}})"));
  EXPECT_THAT(run_with_source(3, "other", results, {.forget = {"rows"}}), HasSubstr("would lack the earlier changes"));
  EXPECT_EQ(run_with_source(1, "rows", results, {.forget = {"in", "rows"}}), "nothing was refused");
  EXPECT_EQ(results, (Results{{"row 0", ""}}));
}

TEST_F(ChangedTables, StopALiveJobBeforeAChangeThatFails) {
  const persist_tests::LoggedProblems log;
  const auto body = [](Emitter<long> out) -> asio::awaitable<void> {
    for (long next = out.position_or(0L); next < 100; ++next) {
      co_await out.pause(1s);
      co_await out.emit(next);
      out.position(next + 1);
    }
  };
  Results results;
  const auto run_with = [&](long bad, bool is_persisted) {
    VirtualLoop loop;
    const auto in = from_coroutine<long>(body, {.loop = loop}).named("in");
    const auto parse = [bad](long id) { return id != bad ? Order{.id = id} : throw std::runtime_error("unreadable"); };
    const auto describe = [](const Order& order) { return std::pair(std::to_string(order.id), ""); };
    copy_to(results, "row", in.map(parse).table(&Order::id).named("rows"), describe);
    if (is_persisted) in.persist("state.db", {.every = 3s});
    return run(in);
  };
  for (const bool is_persisted : {false, true, true}) {
    EXPECT_EQ(run_with(20, is_persisted), 1);
    EXPECT_LT(results.size(), 25U);
  }
  EXPECT_EQ(run_with(-1, true), 0);
  EXPECT_EQ(results.size(), 100U);
}

TEST_F(ChangedTables, RefuseAnotherKey) {
  const auto refusal_with = [](long offset) {
    VirtualLoop loop;
    const Stream<Change<Order>> in(loop);
    const auto orders = in.table([offset](const Order& order) { return order.id + offset; }).named("orders");
    orders.sink([](const Change<Order>& /*change*/) {});
    return refusal_of([&] {
      in.persist("state.db");
      in.emit(order(1, 5));
      in.close();
    });
  };
  EXPECT_EQ(refusal_with(0), "nothing was refused");
  EXPECT_THAT(refusal_with(1), HasSubstr("its rows have other keys than in the last run"));
}

// The sample has three rows, of which the sink has got two, and a truncation at position 10.
TEST_F(ChangedTables, ContinueFromTheirSample) {
  if (const char* const to = std::getenv("PENSTOCK_WRITE_SAMPLE")) {
    above(6, {{.kind = ChangeKind::kTruncation, .position = 10},
              order(1, 5),
              order(2, 9),
              {.row = {.id = 3, .amount = 7}, .position = 30}});
    std::filesystem::copy_file("state.db", std::string(to) + "/format_3_tables.db");
    GTEST_SKIP() << "wrote the sample";
  }
  std::filesystem::copy_file(PERSIST_SAMPLES "/format_3_tables.db", "state.db");
  EXPECT_THAT(above(0, {{.row = {.id = 4}, .position = 9}}), matchers::ElementsAre("+1 5.00"));
  EXPECT_THAT(above(0, {{.kind = ChangeKind::kTruncation, .position = 20}}),
              matchers::ElementsAre("-1 5.00", "-2 9.00"));
}

}  // namespace
}  // namespace penstock::table_tests

namespace penstock::persist_tests {
namespace {

// Counts the keys of the input.
Parcels count_of_table(const Parcels& in) {
  const auto count = in.table(&Parcel::key).named("rows").by([](const Parcel& /*row*/) { return 0; }).count();
  return count.changes().map([](const Change<KeyedTotal<int, std::size_t>>& change) {
    return Parcel{.time = {}, .value = static_cast<std::int64_t>(change.row.value)};
  });
}

TEST_F(ExchangeMail, ATableOfADividedSourceIsRefused) {
  EXPECT_THAT(refusal(count_of_table), ::testing::HasSubstr("Put exchange() without a key before it"));
}

TEST_F(ExchangeMail, ATableAfterAnExchangeWithoutAKeyHasTheRowsOfAllShards) {
  add(0, 0, 5, 100);
  add(1, 3, 9, 100);
  use([](const Parcels& in) { return count_of_table(in.exchange().named("all")); });
  job.start_all();
  ASSERT_TRUE(job.advance(10s));
  ASSERT_FALSE(job.table.rows.empty());
  EXPECT_EQ(job.table.rows.back(), "0 0 9");
}

}  // namespace
}  // namespace penstock::persist_tests
