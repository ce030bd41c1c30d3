// Snapshots of distributed streams: they keep coming, and they never move past an outage.
#include <atomic>
#include <new>
#include <ranges>

#include "penstock/penstock.hpp"
#include "penstock/transactional_sink.hpp"
#include "tests/client/door.hpp"
#include "tests/runtime/persist/support.hpp"
#include "tests/support/deadline.hpp"

namespace penstock::persist_tests {
namespace {

constexpr int kBackfill = 100;
constexpr int kBackfillThreads = 2;
std::atomic<int> tasks_at_door = 0;  // the workers are threads

int at_door(int x, const std::string& door) {
  ++tasks_at_door;
  return when_open(x, door);
}
std::vector<int> all_at_door(const std::vector<int>& all, const std::string& door) {
  at_door(0, door);
  return all;
}
int last_at_door(int /*state*/, int x, const std::string& door) { return at_door(x, door); }

struct BackfillCase {
  const char* name;
  Stream<int> (*add)(const DistributedStream<int>& numbers, const std::string& door);
  int busy_threads = kBackfillThreads;
  int most_emitted = kBackfill;  // while the first tasks run
};

// clang-format off
#define CASE(name) name, [](const DistributedStream<int>& s, const std::string& door) -> Stream<int>
const BackfillCase kBackfillCases[] = {
  {CASE("map") { return s.map(at_door, door).gather(); }, 2, 5},
  {CASE("map_batches") { return s.map_batches(all_at_door, {.size = 5, .timeout = 1h}, door).gather(); }, 2, 21},
  {CASE("accumulate") { return s.accumulate(last_at_door, 0, door).named("x").gather(); }, 1, 5},
  {CASE("keyed_accumulate") {
    return s.keyed_accumulate([](int x) { return x % 2; }, last_at_door, 0, {}, door).named("x").gather().pluck<1>(); }},
  {CASE("partition") { return s.partition(20).named("x").map(all_at_door, door).flatten().gather(); }},
  {CASE("timed_window") {
    return s.map(at_door, door).timed_window(50ms, {.emit_empty = false}).named("x").flatten().gather(); }, 2, 5},
};
#undef CASE
// clang-format on

struct OnThreads : PersistCase {
  Source<int> numbers = from_iterable(std::views::iota(0, kBackfill), {.loop = LoopThread()}).named("numbers");
  Client client =
      Client::local({.mode = Client::Workers::kThreads, .workers = 1, .threads = kBackfillThreads, .dashboard = false});
};

struct Backfill : OnThreads, ::testing::WithParamInterface<BackfillCase> {};

TEST_P(Backfill, KeepsTheThreadsBusyWithFewElements) {
  tasks_at_door = 0;
  const Door door;
  const auto emitted = numbers.sink_to_vector();
  const auto out = GetParam().add(numbers.scatter(client), door.name()).sink_to_vector();
  numbers.persist("state.db", {.every = 1h});
  client.wait_for_workers(1, kDeadline);
  numbers.start();
  EXPECT_TRUE(becomes_true([] { return tasks_at_door == GetParam().busy_threads; }));
  EXPECT_LE(emitted.values().size(), GetParam().most_emitted);
  door.open();
  EXPECT_TRUE(becomes_true([&] { return out.values().size() == kBackfill; }));
  numbers.drain();
  EXPECT_EQ(out.values(), emitted.values());
}
INSTANTIATE_TEST_SUITE_P(EachNode, Backfill, ::testing::ValuesIn(kBackfillCases),
                         [](const auto& each) { return each.param.name; });

struct WithoutSevens : TransactionalSink<int> {
  std::string recover(const std::string& /*id*/) override { return marker; }
  void commit(Transaction<int>& transaction) override {
    for (std::size_t i = 0; i < transaction.rows().size(); ++i) {
      if (transaction.rows()[i] % 10 == 7) transaction.refuse(i, std::make_exception_ptr(Error("seven")));
    }
    if (transaction.has_refused()) return;
    rows.insert(rows.end(), transaction.rows().begin(), transaction.rows().end());
    marker = transaction.marker();
  }
  std::string marker;
  std::vector<int> rows;
};

// Cuts wait in gather() behind the elements and the end, which wait for the outbox.
TEST_F(OnThreads, AFullOutboxAndFlushedRowsGetTheirSnapshots) {
  const auto table = std::make_shared<WithoutSevens>();
  const auto gathered = numbers.scatter(client).partition(30).named("batches").flatten().gather();
  gathered.pipe(transactional(table, {.max_rows = 4})).named("out").on_error(ErrorPolicy::skip());
  numbers.persist("state.db", {.every = 1h});
  EXPECT_EQ(run(numbers), 0);
  EXPECT_EQ(table->rows.size(), kBackfill - kBackfill / 10);
  EXPECT_TRUE(std::ranges::is_sorted(table->rows));
}

TEST_F(OnThreads, ElementsThatWaitForLaterOnesDoNotStopTheStream) {
  const auto scattered = numbers.scatter(client);
  const auto out = scattered.zip(scattered.slice(20).named("later")).named("pairs").gather().sink_to_vector();
  numbers.persist("state.db", {.every = 1h});
  numbers.start();
  EXPECT_TRUE(becomes_true([&] { return out.values().size() == kBackfill - 20; }));
  numbers.stop();
}

TEST_F(OnThreads, ElementsGoRoundACycle) {
  const Stream<int> again = Stream<int>().named("again");
  numbers.connect(again);
  const auto results = again.scatter(client).map([](int x) { return x + kBackfill; }).gather();
  results.filter([](int x) { return x < 3 * kBackfill; }).connect(again);
  const auto out = results.sink_to_vector();
  numbers.persist("state.db", {.every = 1ms});
  numbers.start();
  EXPECT_TRUE(becomes_true([&] { return out.values().size() == 3 * kBackfill; }));
  numbers.drain();
}

int without_memory_at_7(int x) { return x == 7 ? throw std::bad_alloc() : x; }

TEST_F(OnThreads, AWorkerWithoutMemoryFailsOnlyItsElementWithoutPersist) {
  const auto out =
      numbers.scatter(client).map(without_memory_at_7).gather().on_error(ErrorPolicy::skip()).sink_to_vector();
  EXPECT_EQ(run(numbers), 0);
  EXPECT_EQ(out.values().size(), kBackfill - 1);
}

struct WithoutMemory : OnThreads {
  void expect_no_snapshot() const {
    const Persistence state = numbers.persist("state.db", {.every = 1h});
    EXPECT_EQ(run(numbers), 1);
    EXPECT_THAT(refusal_of([&] { state.save(); }),
                ::testing::HasSubstr("because of an outage: task raised std::bad_alloc"));
  }
};

TEST_F(WithoutMemory, AWorkerStopsTheSnapshots) {
  numbers.scatter(client).map(without_memory_at_7).gather().on_error(ErrorPolicy::skip());
  expect_no_snapshot();
}

TEST_F(WithoutMemory, AWorkerStopsTheSnapshotsIfNothingGathersTheResults) {
  numbers.scatter(client).map(without_memory_at_7);
  expect_no_snapshot();
}

TEST_F(WithoutMemory, AWorkerStopsTheSnapshotsIfNothingGathersTheBatches) {
  numbers.scatter(client).map_batches(
      [](const std::vector<int>& one) { return std::vector{without_memory_at_7(one[0])}; }, {.size = 1});
  expect_no_snapshot();
}

TEST_F(WithoutMemory, AWorkerStopsTheSnapshotsIfOnlyAStateMissesTheElement) {
  const auto add = [](int sum, int x) { return sum + without_memory_at_7(x); };
  numbers.scatter(client).accumulate(add, 0).named("sum").slice(50).named("last").gather();
  expect_no_snapshot();
}

}  // namespace
}  // namespace penstock::persist_tests
