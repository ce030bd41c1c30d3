#include "client/streams/scatter_gate.hpp"

#include <gtest/gtest.h>

#include <future>
#include <thread>

#include "client/reminders.hpp"
#include "client/streams/room.hpp"
#include "penstock/virtual_loop.hpp"

namespace penstock::detail {
namespace {

// A cluster that consists only of its number of threads.
class NoCluster : public TaskPort {
 public:
  explicit NoCluster(LoopRef loop) : loop_(loop.get()) {}
  PlanPtr make_plan(std::vector<Stage>, TaskOptions) override { return nullptr; }
  PlanPtr call_plan(const TaskEntry&, const std::string&, const TaskOptions&) override { return nullptr; }
  PlanPtr call_plan(const Stage&, const TaskOptions&) override { return nullptr; }
  std::shared_ptr<void> expect_task() override { return expected; }
  CellPtr submit_again(const FailedTask&, TimePoint) override { return nullptr; }
  CellPtr submit(const PlanPtr&, Encoded, Want, WorkerNamePtr) override { return nullptr; }
  CellPtr submit_run(const PlanPtr&, const Run&, Want) override { return nullptr; }
  void remind(TimePoint at, absl::AnyInvocable<void(TimePoint)> reminder) override {
    reminders.add(at, std::move(reminder));
  }
  CellPtr bring(Encoded) override { return nullptr; }
  void cancel(const CellPtr&) override {}
  std::size_t tasks_of(const std::vector<std::uint64_t>& nodes) const override { return nodes.empty() ? 0 : tasks; }
  unsigned threads() const override { return 1; }
  const std::shared_ptr<Loop>& loop() const override { return loop_; }

  client::Reminders reminders;
  std::size_t tasks = 0;
  const std::shared_ptr<void> expected = std::make_shared<int>();

 private:
  std::shared_ptr<Loop> loop_;
};

struct ScatterGateTest : testing::Test {
  void open(GateLimits limits) {
    gate = ScatterGate::create(
        limits, cluster, graph,
        [this](RemoteElement&& element, Delivery&) {
          entered.emplace_back(element.bytes.view());
          if (element.cell) {
            for (const std::string_view value : element.cell->outcome().many->values) entered.back() += value;
          }
          tickets.push_back(std::move(element.ticket));
          if (on_push) on_push();
        },
        [this](Mark, Delivery&) { entered.push_back("end"); }, [this] { return in_cycle; });
  }
  // Returns whether emit() returns at once.
  bool enter(std::string bytes) {
    return over([&](Delivery& delivery) {
      Origin origin;
      if (!gate->join_run(bytes, origin, delivery)) gate->enter(std::move(bytes), {}, delivery);
    });
  }
  template <class Deliver>
  bool over(Deliver deliver) {
    Delivery delivery;
    deliver(delivery);
    const bool immediate = delivery.immediate();
    std::move(delivery).finish([this](std::exception_ptr) { ++emits_over; });
    return immediate;
  }
  void leave() {
    tickets.pop_front();
    loop.run_pending();
  }

  // Lets the gate know that tasks are short. Their runs have at most a quarter of the slots.
  void open_for_runs(std::size_t slots) {
    open({.elements = slots});
    gate->observe(std::chrono::nanoseconds(100), 8, 1);
  }

  VirtualLoop loop;
  const std::shared_ptr<NoCluster> cluster = std::make_shared<NoCluster>(loop);
  Shared<Graph> graph = Graph::create();
  GraphHold hold{graph};
  std::shared_ptr<ScatterGate> gate;
  std::vector<std::string> entered;
  std::deque<Ticket> tickets;
  std::function<void()> on_push;
  int emits_over = 0;
  bool in_cycle = false;
};

TEST_F(ScatterGateTest, AdmitsElementsWhileSlotsAreFree) {
  open({.elements = 2});
  EXPECT_TRUE(enter("a"));
  EXPECT_TRUE(enter("b"));
  EXPECT_FALSE(enter("c"));
  EXPECT_EQ(entered, (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(gate->in_flight(), 2u);
}

TEST_F(ScatterGateTest, MakesAnEmitWaitForAFreeSlot) {
  open({.elements = 1});
  enter("a");
  enter("b");
  EXPECT_EQ(emits_over, 1);
  leave();
  EXPECT_EQ(emits_over, 2);
  EXPECT_EQ(entered, (std::vector<std::string>{"a", "b"}));
}

TEST_F(ScatterGateTest, OpensAgainWhenAQuarterOfTheSlotsIsFree) {
  open({.elements = 8});
  for (int i = 0; i < 9; ++i) enter(std::to_string(i));
  EXPECT_EQ(entered.size(), 8u);
  leave();
  EXPECT_EQ(entered.size(), 8u);
  leave();
  EXPECT_EQ(entered.size(), 9u);
}

TEST_F(ScatterGateTest, KeepsTheOrderOfElementsThatWait) {
  open({.elements = 1});
  for (const char* bytes : {"a", "b", "c"}) enter(bytes);
  leave();
  enter("d");
  leave();
  leave();
  EXPECT_EQ(entered, (std::vector<std::string>{"a", "b", "c", "d"}));
}

TEST_F(ScatterGateTest, PassesTheEndAfterWaitingElements) {
  open({.elements = 1});
  enter("a");
  enter("b");
  Delivery delivery;
  gate->enter(kEndMark, delivery);
  EXPECT_EQ(entered.back(), "a");
  leave();
  EXPECT_EQ(entered, (std::vector<std::string>{"a", "b", "end"}));
}

TEST_F(ScatterGateTest, DrainWaitsWhileASlotIsInUse) {
  open({.elements = 4});
  bool drained = false;
  enter("a");
  graph->when_drained([&](std::exception_ptr) { drained = true; });
  EXPECT_FALSE(drained);
  leave();
  EXPECT_TRUE(drained);
}

TEST_F(ScatterGateTest, WaitingElementsAreInFlight) {
  open({.elements = 1});
  enter("a");
  enter("b");
  bool drained = false;
  graph->when_drained([&](std::exception_ptr) { drained = true; });
  tickets.pop_front();  // for a moment, nothing is in flight
  EXPECT_FALSE(drained);
  loop.run_pending();
  EXPECT_FALSE(drained);
  leave();
  EXPECT_TRUE(drained);
}

TEST_F(ScatterGateTest, ElementsThatComeBackWithAnOutcomeDoNotWait) {
  open({.elements = 1});
  enter("a");
  const auto with_outcome = [&](const std::string& bytes) {
    return over([&](Delivery& delivery) {
      const OutcomeDelivery scope(delivery);
      gate->enter(bytes, {}, delivery);
    });
  };
  EXPECT_FALSE(with_outcome("b")) << "it belongs to another scatter()";
  in_cycle = true;
  EXPECT_TRUE(with_outcome("c"));
  EXPECT_FALSE(enter("d")) << "it belongs to no scatter()";
  leave();
  leave();
  leave();
  EXPECT_EQ(entered, (std::vector<std::string>{"a", "b", "c", "d"}));
}

TEST_F(ScatterGateTest, ElementsThatComeBackThroughACycleDoNotWait) {
  open({.elements = 1});
  enter("a");
  const auto comes_round = [&](const std::string& bytes) {
    const int before = emits_over;
    over([&](Delivery& delivery) {
      Delivery later = delivery.hold_for_next_round();
      gate->enter(bytes, {}, later);
    });
    return emits_over > before;
  };
  EXPECT_FALSE(comes_round("b")) << "it belongs to another cycle";
  in_cycle = true;
  EXPECT_TRUE(comes_round("c"));
}

TEST_F(ScatterGateTest, ElementsThatAreEmittedWhileAnOutcomeIsDeliveredDoNotWait) {
  open({.elements = 1});
  enter("a");
  const Delivery outcome;
  const OutcomeDelivery scope(outcome);
  EXPECT_TRUE(enter("b"));
}

TEST_F(ScatterGateTest, MakesANodeWaitWhenItsResultsExceedTheLimit) {
  open({.elements = 2});
  const auto room = Room::create(gate);
  enter("a");
  enter("b");  // the in-flight limit is reached, but admit() ignores it
  std::vector<Ticket> made{room->admit(Stamp()), room->admit({}, {.key = 7})};
  EXPECT_EQ(made[1].origin().key, 7u);
  EXPECT_EQ(gate->in_flight(), 4u);
  EXPECT_TRUE(over([&](Delivery& delivery) { room->wait(delivery); }));
  made.push_back(room->admit(Stamp()));
  EXPECT_FALSE(over([&](Delivery& delivery) { room->wait(delivery); }));
  const int before = emits_over;
  made.pop_back();
  loop.run_pending();
  EXPECT_EQ(emits_over, before + 1);
  EXPECT_EQ(gate->in_flight(), 4u);
}

struct PacedGate : ScatterGateTest {
  PacedGate() {
    open({});
    gate->keep_pace(std::make_shared<const PacedGraph>(PacedGraph{std::chrono::hours(1), {1}, {}}));
  }
  void look(std::size_t tasks) {
    cluster->tasks = tasks;
    cluster->reminders.call_due(TimePoint::max());
    loop.run_pending();
  }
};

TEST_F(PacedGate, AdmitsMoreElementsOnlyIfAThreadHasNoTask) {
  EXPECT_TRUE(enter("a") && enter("b"));
  EXPECT_FALSE(enter("c"));
  look(1);
  EXPECT_EQ(entered.size(), 2U);
  look(0);
  EXPECT_EQ(entered.size(), 3U);
}

TEST_F(PacedGate, LimitsRunsToo) {
  gate->observe(std::chrono::nanoseconds(100), 8, 1);
  EXPECT_TRUE(enter("a") && enter("b"));
  EXPECT_FALSE(enter("c"));
  leave();
  EXPECT_EQ(emits_over, 3);
}

TEST_F(PacedGate, MakesANodeWaitUntilItsResultsLeaveOrHaveNoTasks) {
  const auto room = Room::create(gate);
  std::vector<Ticket> made{room->admit(Stamp()), room->admit(Stamp())};
  EXPECT_FALSE(over([&](Delivery& delivery) { room->wait(delivery); }));
  look(2);
  EXPECT_EQ(emits_over, 0);
  made.pop_back();
  loop.run_pending();
  EXPECT_EQ(emits_over, 1);
  made.push_back(room->admit(Stamp()));
  EXPECT_FALSE(over([&](Delivery& delivery) { room->wait(delivery); }));
  look(0);
  EXPECT_EQ(emits_over, 2);
}

using Texts = std::vector<std::string>;

TEST_F(ScatterGateTest, SendsALoneElementAtOnceAndCombinesThoseThatFollowIt) {
  open_for_runs(12);
  for (const char* bytes : {"a", "b", "c", "d", "e"}) EXPECT_TRUE(enter(bytes));
  EXPECT_EQ(entered, (Texts{"a", "bcd"}));
  EXPECT_EQ(gate->in_flight(), 5u);
}

TEST_F(ScatterGateTest, SendsTheOpenRunWhenTheClusterNeedsWork) {
  open_for_runs(100);
  for (const char* bytes : {"a", "b", "c"}) enter(bytes);
  leave();
  EXPECT_EQ(entered, (Texts{"a", "bc"}));
}

TEST_F(ScatterGateTest, SendsTheOpenRunAfterAShortTime) {
  open_for_runs(100);
  for (const char* bytes : {"a", "b", "c"}) enter(bytes);
  cluster->reminders.call_due(cluster->reminders.next());
  EXPECT_EQ(entered, (Texts{"a", "bc"}));
  loop.run_pending();
}

TEST_F(ScatterGateTest, SendsTheOpenRunAlthoughTheLoopIsBusy) {
  open_for_runs(100);
  for (const char* bytes : {"a", "b", "c"}) enter(bytes);
  tickets.pop_front();  // asks the loop to send it
  cluster->reminders.call_due(cluster->reminders.next());
  EXPECT_EQ(entered, (Texts{"a", "bc"}));
  loop.run_pending();
}

TEST_F(ScatterGateTest, MakesTheClientWaitForTheOpenRun) {
  open_for_runs(100);
  for (const char* bytes : {"a", "b", "c"}) enter(bytes);
  EXPECT_GT(cluster->expected.use_count(), 1);
  tickets.pop_front();
  gate->flush();
  EXPECT_EQ(entered, (Texts{"a", "bc"}));
  EXPECT_EQ(cluster->expected.use_count(), 1);
  loop.run_pending();
}

TEST_F(ScatterGateTest, SendsTheOpenRunBeforeAMarkAndBeforeALargeElement) {
  open_for_runs(100);
  const std::string large(1 << 20, 'x');
  for (const std::string& bytes : Texts{"a", "b", "c", large, "d"}) enter(bytes);
  Delivery delivery;
  gate->enter(kEndMark, delivery);
  EXPECT_TRUE(entered == (Texts{"a", "bc", large, "d", "end"}));
}

TEST_F(ScatterGateTest, PassesTheResultsOfBlocksInOrderWithTheElements) {
  open_for_runs(12);
  const auto enter_results = [&](const std::string& name, std::size_t slots) {
    const auto element = [this, name, slots] {
      return RemoteElement{Ticket(gate, std::vector<Ticket::Element>(slots)), name, nullptr, nullptr};
    };
    return over([&](Delivery& delivery) { gate->enter(ScatterGate::Results{slots, 0, element}, delivery); });
  };
  for (const char* bytes : {"a", "b", "c"}) enter(bytes);
  EXPECT_TRUE(enter_results("X", 20));
  EXPECT_FALSE(enter_results("Y", 2));
  EXPECT_FALSE(enter("d"));
  EXPECT_EQ(gate->in_flight(), 23u);
  bool drained = false;
  graph->when_drained([&](std::exception_ptr) { drained = true; });
  while (!tickets.empty()) leave();
  EXPECT_EQ(entered, (Texts{"a", "bc", "X", "Y", "d"}));
  EXPECT_EQ(emits_over, 6);
  EXPECT_TRUE(drained);
}

TEST_F(ScatterGateTest, FlushWaitsForAnotherThreadThatPassesARun) {
  open_for_runs(100);
  for (const char* bytes : {"a", "b", "c"}) enter(bytes);
  std::promise<void> passing;
  std::promise<void> go_on;
  bool has_passed = false;
  on_push = [&] {
    gate->flush();  // the same thread does not wait for itself
    passing.set_value();
    go_on.get_future().wait();
    has_passed = true;
  };
  const std::jthread passer([&] { gate->flush(); });
  passing.get_future().wait();
  auto flushed = std::async(std::launch::async, [&] {
    gate->flush();
    return has_passed;
  });
  EXPECT_EQ(flushed.wait_for(std::chrono::milliseconds(20)), std::future_status::timeout);
  go_on.set_value();
  EXPECT_TRUE(flushed.get());
}

TEST_F(ScatterGateTest, DrainWaitsForTheOpenRun) {
  open_for_runs(100);
  enter("a");
  enter("b");
  bool drained = false;
  graph->when_drained([&](std::exception_ptr) { drained = true; });
  leave();
  EXPECT_FALSE(drained);
  leave();
  EXPECT_TRUE(drained);
}

TEST_F(ScatterGateTest, FreesTheTokenAndSlotOfEachElementOfARunWhenAllBranchesHaveFinishedIt) {
  open_for_runs(12);
  std::vector<int> released;
  for (int i = 0; i < 4; ++i) {
    Delivery delivery(Token([&released, i] { released.push_back(i); }));
    gate->enter(std::to_string(i), {}, delivery);
  }
  leave();
  Ticket branch = tickets.front();
  tickets.front().take(2);
  EXPECT_EQ(gate->in_flight(), 3u);
  branch.take(1);
  EXPECT_EQ(released, (std::vector{0, 1}));
  EXPECT_EQ(gate->in_flight(), 2u);
  branch = {};
  leave();
  EXPECT_EQ(released, (std::vector{0, 1, 2, 3}));
}

TEST_F(ScatterGateTest, FreesTheBytesOfEachElementOfARun) {
  open({.elements = 100, .bytes = 40});
  gate->observe(std::chrono::nanoseconds(100), 0, 1);
  for (const char* bytes : {"a", "123456789", "b"}) enter(bytes);
  EXPECT_FALSE(enter(std::string(35, 'x')));
  EXPECT_EQ(entered, (Texts{"a", "123456789b"}));
  tickets.back().take(1);
  loop.run_pending();
  EXPECT_EQ(emits_over, 4);
}

}  // namespace
}  // namespace penstock::detail
