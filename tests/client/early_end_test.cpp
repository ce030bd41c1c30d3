// When a stream ends early, its tasks are cancelled, unless another branch or a snapshot needs them.
#include <atomic>
#include <future>
#include <numeric>
#include <ranges>

#include "penstock/penstock.hpp"
#include "penstock/transactional_sink.hpp"
#include "tests/client/door.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {
namespace {

// The workers are threads.
std::atomic<int> endless_tasks = 0;
std::atomic<bool> was_never_cancelled = false;

int until_cancelled(int x) {
  ++endless_tasks;
  const auto stop = this_task::stop_token();
  if (!becomes_true([&] { return stop.stop_requested() || was_never_cancelled; })) was_never_cancelled = true;
  --endless_tasks;
  return x;
}
// The task of 0 ends when another one runs.
int only_zero_ends(int x) {
  if (x != 0) return until_cancelled(x);
  return becomes_true([] { return endless_tasks > 0; }) ? 0 : -1;
}
std::vector<int> only_first_batch_ends(const std::vector<int>& batch) { return only_zero_ends(batch.front()), batch; }
int step_until_cancelled(int /*state*/, int x) { return until_cancelled(x); }
int as_it_came(int x) { return x; }
std::vector<int> as_they_came(const std::vector<int>& batch) { return batch; }
bool is_any_number(int /*x*/) { return true; }

std::vector<int> numbers_below(int end) {
  std::vector<int> all(static_cast<std::size_t>(end));
  std::iota(all.begin(), all.end(), 0);
  return all;
}

struct EarlyEnd : PersistCase {
  void TearDown() override {
    EXPECT_TRUE(becomes_true([] { return endless_tasks == 0; }));
    EXPECT_FALSE(was_never_cancelled.exchange(false));
  }

  Client client = Client::local({.mode = Client::Workers::kThreads, .workers = 1, .threads = 2, .dashboard = false});
  LoopThread loop;
  Source<int> numbers = from_iterable(std::views::iota(0, 300), {.loop = loop}).named("numbers");
};

using EndlessShape = Stream<int> (*)(const DistributedStream<int>&);
// clang-format off
#define SHAPE [](const DistributedStream<int>& s) -> Stream<int>
const EndlessShape kEndlessShapes[] = {
  SHAPE { return s.map(until_cancelled).gather(); },
  SHAPE { return s.map(until_cancelled).gather({.order = Order::kCompletion}); },
  SHAPE { return s.map(as_it_came).with({.timeout = 1h}).map(until_cancelled).gather(); },
  SHAPE { return s.map(until_cancelled).with({.timeout = 1h}).map(as_it_came).gather(); },
  SHAPE { return s.map(until_cancelled).partition(2).named("x").flatten().gather(); },
  SHAPE { return s.partition(3).named("x").flatten().map(until_cancelled).gather(); },
  SHAPE { return s.map(until_cancelled).delay(1ms).named("x").gather(); },
  SHAPE { return s.map_batches(only_first_batch_ends, {.size = 1}).filter(+[](int x) { return x > 0; }).gather(); },
  SHAPE { return s.accumulate(step_until_cancelled, 0).named("x").gather(); },
  SHAPE { return s.keyed_accumulate(as_it_came, step_until_cancelled, 0).named("x").gather().pluck<1>(); },
};
#undef SHAPE
// clang-format on

struct EarlyEndOf : EarlyEnd, ::testing::WithParamInterface<std::tuple<std::size_t, bool>> {};

TEST_P(EarlyEndOf, CancelsTheTasksInFlight) {
  const auto [shape, persists] = GetParam();
  const Stream<int> last = Stream<int>(loop).named("last");
  // In the default order, the union would wait for the earlier elements.
  const auto unordered =
      kEndlessShapes[shape](numbers.scatter(client)).scatter(client).gather({.order = Order::kCompletion});
  const auto all = unordered.union_with(last).named("all");
  const auto out = all.take_until(is_any_number).named("first").sink_to_vector();
  if (persists) numbers.persist("state.db", {.every = 1h});
  // The end of a finite source would start a snapshot, which needs the tasks. The open stream prevents that.
  numbers.start();
  ASSERT_TRUE(becomes_true([] { return endless_tasks > 0; }));
  last.emit(-1);
  EXPECT_EQ(run(numbers, last), 0);
  EXPECT_EQ(out.values(), std::vector{-1});
}

INSTANTIATE_TEST_SUITE_P(Shapes, EarlyEndOf,
                         ::testing::Combine(::testing::Range(std::size_t{0}, std::size(kEndlessShapes)),
                                            ::testing::Bool()));

TEST_F(EarlyEnd, ASliceBeforeGatherStillGetsItsResults) {
  const auto scattered = numbers.scatter(client);
  const auto mapped = scattered.map(as_it_came).slice(0, 5).gather().sink_to_vector();
  const auto batched = scattered.map_batches(as_they_came, {.size = 8}).slice(0, 5).gather().sink_to_vector();
  const auto keyed = scattered
                         .keyed_accumulate(
                             as_it_came, +[](int, int x) { return x; }, 0)
                         .slice(0, 5)
                         .gather()
                         .pluck<1>()
                         .sink_to_vector();
  EXPECT_EQ(run(numbers), 0);
  for (const auto& out : {mapped, batched, keyed}) EXPECT_EQ(out.values(), numbers_below(5));
}

TEST_F(EarlyEnd, AnotherBranchGetsAllResultsOfSharedTasks) {
  const Door door;
  const auto shared = numbers.scatter(client).map(
      +[](int x, const std::string& name) { return x == 0 ? 0 : when_open(x, name); }, door.name());
  const auto first = shared.gather().slice(0, 1).sink_to_vector();
  shared.map(as_it_came).gather().slice(0, 2).sink_to_vector();
  const auto all = shared.gather().sink_to_vector();
  numbers.start();
  ASSERT_TRUE(becomes_true([&] { return first.values().size() == 1; }));
  door.open();
  numbers.drain();
  EXPECT_EQ(all.values(), numbers_below(300));
}

TEST_F(EarlyEnd, ABranchFreesTheWorkersForTheOthers) {
  const auto scattered = numbers.scatter(client);
  const auto first = scattered.map(only_zero_ends).take_until(is_any_number).gather().sink_to_vector();
  const auto all = scattered.map(as_it_came).gather().sink_to_vector();
  EXPECT_EQ(run(numbers), 0);
  EXPECT_EQ(first.values(), std::vector{0});
  EXPECT_EQ(all.values(), numbers_below(300));
}

TEST_F(EarlyEnd, ANodeThatIsAddedLaterGetsTheLaterElements) {
  const Stream<int> source(loop);
  const auto results = source.scatter(client).map(as_it_came).gather();
  results.slice(0, 1).sink_to_vector();
  source.emit(1);
  source.drain();
  const auto later = results.sink_to_vector();
  source.emit(2);
  source.drain();
  EXPECT_EQ(later.values(), std::vector{2});
}

TEST_F(EarlyEnd, ACancelledElementIsNotCommitted) {
  for (const int count : {2, 1'000'000}) {
    std::atomic<int> done = 0;
    const auto body = [&done, count](Emitter<int> out) -> asio::awaitable<void> {
      for (int x = 0; x < count; ++x) {
        Token token = Token::with_result([&done](bool is_done) { done += is_done ? 1 : 0; });
        co_await out.emit(x, std::move(token));
      }
    };
    const auto source = from_coroutine<int>(body, {.loop = loop});
    source.scatter(client).map(only_zero_ends).gather().slice(0, 1).map(as_it_came).sink_to_vector();
    EXPECT_EQ(run(source), 0);
    EXPECT_EQ(done, 1);
  }
}

TEST_F(EarlyEnd, ASinkThatWaitsForASnapshotGetsIt) {
  struct Rows : TransactionalSink<int> {
    std::string recover(const std::string& /*id*/) override { return marker; }
    void commit(Transaction<int>& transaction) override {
      for (const int row : transaction.rows()) all.push_back(row);
      marker = transaction.marker();
    }
    std::vector<int> all;
    std::string marker;
  };
  const auto rows = std::make_shared<Rows>();
  numbers.scatter(client).map(as_it_came).gather().slice(0, 3).named("first").pipe(transactional(rows)).named("out");
  numbers.persist("state.db", {.every = 1h});
  EXPECT_EQ(run(numbers), 0);
  EXPECT_EQ(rows->all, numbers_below(3));
}

TEST_F(EarlyEnd, ARestartStaysAtTheEnd) {
  for (const bool is_restart : {false, true}) {
    const LoggedProblems log;
    const auto seeds = from_iterable(std::views::iota(0, 1'000'000)).named("seeds");
    const auto first = seeds.scatter(client).map(only_zero_ends).gather().take_until(is_any_number).named("first");
    first.sink_to_textfile("out").named("out");
    seeds.persist("state.db", {.every = 1h});
    EXPECT_EQ(run(seeds), 0);
    EXPECT_EQ(content_of("out"), "0\n");
    EXPECT_EQ(log.text.find("'first' has ended its stream in an earlier run") != std::string::npos, is_restart);
  }
}

// The cut reaches the slice through `direct`, before the slice ends. So that snapshot needs the result of the task.
TEST_F(EarlyEnd, ASnapshotFromBeforeTheEndKeepsItsElements) {
  const Door door;
  for (const bool is_restart : {false, true}) {
    const Stream<int> slow = Stream<int>(loop).named("slow");
    const Stream<int> direct = Stream<int>(loop).named("direct");
    const auto all = slow.scatter(client)
                         .map(when_open, door.name())
                         .gather({.order = Order::kCompletion})
                         .union_with(direct)
                         .named("all");
    const auto first = all.slice(0, 1).named("first");
    const auto out = first.sink_to_vector();
    const auto state = slow.persist(is_restart ? "copy.db" : "state.db", {.every = 1h});
    if (!is_restart) {
      slow.emit(7);
      auto saved = std::async(std::launch::async, [&state] { state.copy_to("copy.db"); });
      ASSERT_TRUE(becomes_true([&] { return first.outlet().node().snapshotter()->last_barrier() > 0; }));
      direct.emit(1);
      door.open();
      saved.get();
    }
    slow.drain();
    EXPECT_EQ(out.values(), std::vector{is_restart ? 7 : 1});
  }
}

}  // namespace
}  // namespace penstock::persist_tests
