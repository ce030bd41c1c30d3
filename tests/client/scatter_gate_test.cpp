#include "client/streams/scatter_gate.hpp"

#include <gtest/gtest.h>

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
  std::shared_ptr<void> expect_task(std::size_t) override { return nullptr; }
  CellPtr submit_again(const FailedTask&) override { return nullptr; }
  CellPtr submit(const PlanPtr&, Encoded, Want, WorkerNamePtr) override { return nullptr; }
  CellPtr bring(Encoded) override { return nullptr; }
  void cancel(const CellPtr&) override {}
  unsigned threads() const override { return 1; }
  const std::shared_ptr<Loop>& loop() const override { return loop_; }

 private:
  std::shared_ptr<Loop> loop_;
};

struct ScatterGateTest : testing::Test {
  void open(GateLimits limits) {
    gate = ScatterGate::create(
        limits, std::make_shared<NoCluster>(loop), graph,
        [this](RemoteElement&& element, Delivery&) {
          entered.emplace_back(element.bytes.view());
          tickets.push_back(std::move(element.ticket));
        },
        [this](Mark, Delivery&) { entered.push_back("end"); }, [this] { return in_cycle; });
  }
  // Returns whether emit() returns at once.
  bool enter(std::string bytes) {
    return over([&](Delivery& delivery) { gate->enter(std::move(bytes), {}, delivery); });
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

  VirtualLoop loop;
  Shared<Graph> graph = Graph::create();
  GraphHold hold{graph};
  std::shared_ptr<ScatterGate> gate;
  std::vector<std::string> entered;
  std::deque<TicketPtr> tickets;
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
  std::vector<TicketPtr> made{room->admit({}), room->admit({}, {.key = 7})};
  EXPECT_EQ(origin_of(made[1]).key, 7u);
  EXPECT_EQ(gate->in_flight(), 4u);
  EXPECT_TRUE(over([&](Delivery& delivery) { room->wait(delivery); }));
  made.push_back(room->admit({}));
  EXPECT_FALSE(over([&](Delivery& delivery) { room->wait(delivery); }));
  const int before = emits_over;
  made.pop_back();
  loop.run_pending();
  EXPECT_EQ(emits_over, before + 1);
  EXPECT_EQ(gate->in_flight(), 4u);
}

}  // namespace
}  // namespace penstock::detail
