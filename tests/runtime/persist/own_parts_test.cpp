// The public parts for custom nodes and sources: Stored, partitions, and notices of durable snapshots.
#include <gmock/gmock.h>

#include <chrono>
#include <csignal>
#include <string>
#include <utility>
#include <vector>

#include "penstock/event_time.hpp"
#include "penstock/own_node.hpp"
#include "tests/runtime/persist/support.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::persist_tests::own_parts {
namespace {

using matchers::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

EventTime second_of(int x) { return EventTime(std::chrono::seconds(x)); }

// Emits an element when three more have come.
class Behind : public Operator<Behind, int, int> {
 public:
  explicit Behind(const NodeContext& context, int max_size = 4)
      : Operator(context, "behind"), queue_(*this, max_size) {}

  void receive(int value, Delivery& delivery) {
    queue_.push(value, delivery);
    if (queue_.size() > 3) queue_.pop(delivery, [&](int oldest) { push_down(oldest, delivery); });
  }
  void flush(Delivery& delivery) {
    while (!queue_.empty()) queue_.pop(1, delivery, [&](const std::vector<int>& one) { push_down(one[0], delivery); });
  }
  std::size_t unflushed_elements() const override { return queue_.size(); }
  EventNanos on_watermark(EventNanos watermark, Delivery& /*delivery*/) override { return queue_.hold_back(watermark); }
  void saves(SavedState& saved) override { queue_.saves(saved); }

 private:
  Stored<int> queue_;
};

using OwnParts = PersistCase;

TEST_F(OwnParts, StoredKeepsTimesHoldsTheWatermarkBackAndSurvivesRestarts) {
  std::vector<int> sums;
  for (int x = 0; x < 10; ++x) {
    const Stream<int> in;
    const auto timed = in.event_time(second_of, {.max_delay = 0s});
    const auto windows = timed.handle(timed.attach<Behind>()).named("behind").tumbling(2s).sum().named("sums");
    windows.sink([&](const auto& window) { sums.push_back(static_cast<int>(window.value)); });
    windows.late().sink([](const auto& /*late*/) { ADD_FAILURE(); });
    const Persistence state = in.persist("state.db");
    in.emit(x);
    if (x < 9) {
      state.save();
    } else {
      in.close();
    }
    EXPECT_EQ(sums.size(), x < 9 ? std::max(0, (x - 2) / 2) : 5) << x;
  }
  EXPECT_THAT(sums, ElementsAre(1, 5, 9, 13, 17));
}

TEST_F(OwnParts, StoredKeepsTokensAndHasALimit) {
  const Stream<int> in;
  in.attach<Behind>(2);
  bool is_released = false;
  in.emit(1, Token([&] { is_released = true; }));
  in.emit(2);
  EXPECT_THAT(refusal_of([&] { in.emit(3); }), HasSubstr("'behind' already stores 2 elements"));
  EXPECT_FALSE(is_released);
  in.close();
  EXPECT_TRUE(is_released);
}

TEST_F(OwnParts, TheSlowestPartitionOfASourceDecidesTheWatermark) {
  const auto body = [](Emitter<int> out) -> asio::awaitable<void> {
    const SourcePartition fast = out.add_partition("fast");
    const SourcePartition slow = out.add_partition("slow");
    for (int i = 0; i < 6; ++i) {
      out.use_partition(i < 3 ? fast : slow);
      co_await out.emit(10 * (i % 3));
    }
  };
  const VirtualLoop loop;
  const auto in = from_coroutine<int>(body, {.loop = loop, .finite = true, .partitioned = true});
  std::vector<std::size_t> counts;
  in.event_time(second_of, {.max_delay = 0s}).tumbling(10s).count().sink([&](const auto& w) {
    counts.push_back(w.value);
  });
  EXPECT_EQ(run(in), 0);
  EXPECT_THAT(counts, ElementsAre(2, 2, 2));
  const auto plain = from_coroutine<int>(body, {.loop = loop, .finite = true});
  plain.start();
  EXPECT_THAT(refusal_of([&] { plain.drain(); }), HasSubstr("has no partitions"));
}

TEST_F(OwnParts, APartitionDoesNotGetTheLaterTimeOfAnotherOneWithItsName) {
  std::vector<std::size_t> counts;
  for (const int run : {0, 1}) {
    VirtualLoop own;
    // The first partition is the fast one in the first run, and the slow one in the second.
    const auto body = [run](Emitter<int> out) -> asio::awaitable<void> {
      const SourcePartition first = out.add_partition("p");
      const SourcePartition second = out.add_partition("p");
      out.use_partition(run == 0 ? first : second);
      co_await out.emit(30);
      out.use_partition(run == 0 ? second : first);
      co_await out.emit(5);
      if (run == 1) co_await out.emit(10);
      out.request_snapshot();
      co_await out.pause(1h);
    };
    const auto in =
        from_coroutine<int>(body, {.loop = own, .partitioned = true, .saves = [](SavedState& /*saved*/) {}});
    const auto windows = in.named("in").event_time(second_of, {.max_delay = 0s}).tumbling(10s).count().named("counts");
    windows.sink([&](const auto& window) { counts.push_back(window.value); });
    in.persist("state.db", {.every = 1h});
    in.start();
    own.advance(1s);
    in.stop();
    in.drain();
  }
  EXPECT_THAT(counts, ElementsAre(2));
}

TEST_F(OwnParts, ASourceLearnsOfEachNewDurablePosition) {
  std::vector<int> durable;
  const auto body = [&durable](Emitter<int> out) -> asio::awaitable<void> {
    out.when_durable<int>([&durable](int position) { durable.push_back(position); });
    for (int x = 1; x <= 2; ++x) {
      co_await out.emit(x);
      out.position(x);
      EXPECT_EQ(durable.size(), x - 1);
      if (x == 1) co_await out.pause(35s);
    }
  };
  const VirtualLoop loop;
  const auto in = from_coroutine<int>(body, {.loop = loop}).named("in");
  in.persist("state.db");
  EXPECT_EQ(run(in), 0);
  EXPECT_THAT(durable, ElementsAre(1, 2));
}

TEST_F(OwnParts, ASourceSavesItselfAndAsksForASnapshot) {
  std::vector<int> committed;
  for (int run = 0; run < 2; ++run) {
    VirtualLoop own;
    int next = 0;
    const auto body = [&next](Emitter<int> out) -> asio::awaitable<void> {
      EXPECT_THAT(refusal_of([&] { out.position(1); }), HasSubstr("'in' has the option saves"));
      co_await out.emit(next++);
      out.request_snapshot();
      co_await out.pause(1h);
    };
    const auto saves = [&](SavedState& saved) {
      saved.keep(next);
      saved.after_commit([&committed, next] { committed.push_back(next); });
    };
    const auto in = from_coroutine<int>(body, {.loop = own, .saves = saves}).named("in");
    in.sink([](int) {});
    in.persist("state.db", {.every = 1h});
    in.start();
    own.advance(1s);
    in.stop();
    in.drain();
  }
  EXPECT_THAT(committed, ElementsAre(0, 1, 1, 2));
}

TEST_F(OwnParts, EachFunctionAroundACommitRunsInItsOrder) {
  std::string calls;
  const auto saves = [&calls](SavedState& saved) {
    for (const char each : {'c', 'd'}) saved.after_commit([&calls, each] { calls += each; });
    for (const char each : {'a', 'b'}) saved.before_commit([&calls, each] { calls += each; });
  };
  const auto body = [](Emitter<int> out) -> asio::awaitable<void> { co_await out.pause(1h); };
  const VirtualLoop own;
  const auto in = from_coroutine<int>(body, {.loop = own, .saves = saves}).named("in");
  in.persist("state.db");
  EXPECT_EQ(calls, "abcd");
}

TEST_F(OwnParts, ASourceLearnsOfItsLastPositionBeforeASignalEndsTheRun) {
  std::vector<int> durable;
  const auto body = [&durable](Emitter<int> out) -> asio::awaitable<void> {
    out.when_durable<int>([&durable](int position) { durable.push_back(position); });
    EXPECT_TRUE(out.is_persisted());
    out.position(7);
    std::raise(SIGINT);
    co_await out.pause(1h);
  };
  const auto in = from_coroutine<int>(body, {.loop = LoopThread()}).named("in");
  in.persist("state.db", {.every = 1h});
  EXPECT_EQ(run(in), 0);
  EXPECT_THAT(durable, ElementsAre(7));
}

class Acknowledges : public Operator<Acknowledges, int, Nothing> {
 public:
  Acknowledges(const NodeContext& context, std::vector<int>* durable)
      : Operator(context, "acknowledges"), durable_(durable) {}
  void receive(int value, Delivery& /*delivery*/) { last_ = value; }
  void saves(SavedState& saved) override {
    saved.keep(last_);
    saved.when_durable([this, last = last_] { durable_->push_back(last); });
    if (last_ < 0) throw Error("cannot save");
  }

 private:
  std::vector<int>* durable_;
  int last_ = 0;
};

TEST_F(OwnParts, ANodeGetsNoNoticeOfASnapshotThatFails) {
  VirtualLoop loop;
  std::vector<int> durable;
  const Stream<int> in(loop);
  in.attach_sink<Acknowledges>(&durable).named("out");
  in.persist("state.db", {.every = 1s});
  EXPECT_THAT(durable, IsEmpty());
  for (const int x : {1, -2, 3}) {
    in.emit(x);
    loop.advance(1s);
  }
  EXPECT_THAT(durable, ElementsAre(0, 1, 3));
}

}  // namespace
}  // namespace penstock::persist_tests::own_parts
