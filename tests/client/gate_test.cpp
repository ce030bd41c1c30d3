// The decisions of the scatter gate, step by step.
#include "client/core/gate.hpp"

#include <gtest/gtest.h>

#include <array>
#include <string>

#include "client/core/gate_times.hpp"
#include "proto/limits.hpp"

namespace penstock::client {
namespace {

using std::chrono::milliseconds;

struct GateCore : ::testing::Test {
  using Kind = Gate::Entry::Kind;

  // Runs have at most a quarter of the slots.
  void open(std::size_t slots, bool has_short_tasks = true) {
    gate = Gate({.elements = slots, .bytes = 1000});
    if (has_short_tasks) gate.change_limit([](InFlight& limit) { limit.observe(std::chrono::nanoseconds(100), 0, 1); });
  }

  // These return the steps. A caller that passes does so to the end.
  std::string enter(const Gate::Entry& entry = {}) { return after(gate.enter(entry, now, steps)); }
  std::string after(bool passes) {
    while (passes) passes = gate.pass(now, steps);
    static constexpr std::array kNames{"wait",  "take",   "open",  "join",       "close",
                                       "ready", "remind", "entry", "pass_ready", "watermark"};
    std::string text;
    for (const Gate::Step step : std::exchange(steps, {}))
      text.append(text.empty() ? "" : " ").append(kNames.at(static_cast<std::size_t>(step)));
    return text;
  }
  std::string free_ticket(std::size_t slots, std::size_t bytes = 0) {
    gate.free_slots(slots, bytes);
    gate.free_ticket();
    return after(gate.wakes() && gate.wake());
  }

  Gate gate{InFlightLimits()};
  Gate::Steps steps;
  Gate::TimePoint now;
};

TEST_F(GateCore, PassesALoneElementAndFormsRunsOfThoseThatFollow) {
  open(16);
  EXPECT_FALSE(gate.join_run(0));
  EXPECT_EQ(enter(), "entry");
  EXPECT_EQ(enter(), "open remind join");
  EXPECT_TRUE(gate.join_run(0) && gate.join_run(0));
  EXPECT_FALSE(gate.join_run(0)) << "it closes the run";
  EXPECT_EQ(enter(), "join close pass_ready");
  EXPECT_EQ(gate.in_flight().elements(), 5U);
  EXPECT_EQ(gate.entered(), 5U);
}

TEST_F(GateCore, FormsNoRunsBeforeItKnowsTheTasksOrIfItMustNot) {
  open(16, false);
  EXPECT_EQ(enter() + " " + enter(), "entry entry");
  open(16);
  gate.make_no_runs();
  EXPECT_EQ(enter() + " " + enter(), "entry entry");
}

TEST_F(GateCore, ClosesARunThatHasEnoughBytes) {
  open(100);
  enter();
  enter({.bytes = 200});
  EXPECT_FALSE(gate.join_run(50));
  EXPECT_EQ(enter({.bytes = 50}), "join close pass_ready");
}

TEST_F(GateCore, ClosesTheRunBeforeAnEntryThatTravelsAlone) {
  for (const Kind kind : {Kind::kLoneElement, Kind::kResults}) {
    open(100);
    enter();
    enter();
    EXPECT_EQ(enter({kind}), "close ready pass_ready pass_ready");
  }
}

TEST_F(GateCore, ClosesTheRunWhenTheClusterNeedsWork) {
  open(100);
  enter();
  enter();
  EXPECT_EQ(free_ticket(1), "close pass_ready");
  EXPECT_FALSE(gate.is_idle());
  EXPECT_EQ(free_ticket(1), "");
  EXPECT_TRUE(gate.is_idle());
}

TEST_F(GateCore, UsesOneReminderForSeveralRuns) {
  open(100);
  enter();
  enter();
  const Gate::TimePoint first = gate.leaves_at();
  EXPECT_EQ(first, now + proto_limits::kLongestHold);
  EXPECT_EQ(after(gate.close_run(steps)), "close pass_ready");
  now += milliseconds(1);
  EXPECT_EQ(enter(), "open join");
  EXPECT_FALSE(gate.is_run_due(first, steps));
  EXPECT_EQ(after(false), "remind");
  EXPECT_TRUE(gate.is_run_due(gate.leaves_at(), steps));
  after(gate.close_run(steps));
  EXPECT_EQ(enter(), "open remind join");
}

TEST_F(GateCore, OpensAgainWhenAQuarterOfTheSlotsIsFree) {
  open(8, false);
  for (int i = 0; i < 8; ++i) enter();
  EXPECT_EQ(enter(), "wait");
  EXPECT_EQ(free_ticket(1), "");
  EXPECT_EQ(enter(), "wait") << "it must not overtake";
  EXPECT_EQ(free_ticket(1), "take entry take entry");
}

TEST_F(GateCore, AsksOnlyOnceToBeWoken) {
  open(1, false);
  enter();
  enter();
  gate.free_slots(1, 0);
  EXPECT_TRUE(gate.wakes());
  EXPECT_FALSE(gate.wakes());
}

TEST_F(GateCore, LetsResultsTakeAllTheirSlotsIfOneIsFree) {
  open(8);
  enter();
  EXPECT_EQ(enter({Kind::kResults, 5000, 100}), "entry");
  EXPECT_EQ(gate.in_flight().elements(), 101U);
  EXPECT_EQ(gate.in_flight().bytes(), 5000U);
  EXPECT_EQ(enter({Kind::kResults, 0, 3}), "wait");
  EXPECT_EQ(enter(), "wait");
  EXPECT_EQ(free_ticket(100, 5000), "take entry take open remind join");
}

TEST_F(GateCore, KeepsMarksBehindWaitingElements) {
  open(1, false);
  enter();
  EXPECT_EQ(enter({Kind::kMark}), "entry") << "it needs no slot";
  enter();
  EXPECT_EQ(enter({Kind::kMark}), "wait");
  EXPECT_EQ(after(gate.enter_watermark()), "");
  EXPECT_EQ(free_ticket(1), "take entry watermark take entry");
}

TEST_F(GateCore, EndsARunThatAnotherThreadHasOpenedBeforeAMark) {
  open(100);
  enter();
  EXPECT_EQ(enter(), "open remind join");
  EXPECT_EQ(enter({Kind::kMark}), "close wait pass_ready take entry");
  EXPECT_FALSE(gate.join_run(0));
}

TEST_F(GateCore, PassesAWatermarkAfterTheOpenRunWithoutClosingIt) {
  open(100);
  EXPECT_EQ(after(gate.enter_watermark()), "watermark");
  enter();
  enter();
  EXPECT_EQ(after(gate.enter_watermark()), "");
  EXPECT_TRUE(gate.join_run(0));
  EXPECT_EQ(free_ticket(1), "close pass_ready watermark");
}

TEST_F(GateCore, LeavesEntriesToTheCallerThatIsPassing) {
  open(100, false);
  ASSERT_TRUE(gate.enter({}, now, steps));
  EXPECT_FALSE(gate.enter({}, now, steps));
  EXPECT_FALSE(gate.enter({Kind::kMark}, now, steps));
  EXPECT_FALSE(gate.wakes());
  EXPECT_TRUE(gate.pass(now, steps));
  EXPECT_EQ(gate.readied(), 1U);
  EXPECT_EQ(gate.passed(), 0U) << "the caller is still passing it";
  EXPECT_EQ(after(true), "entry ready wait pass_ready take entry");
  EXPECT_EQ(gate.passed(), 1U);
}

TEST_F(GateCore, LeavesWaitingEntriesToAThreadThatMayCompleteTheirEmit) {
  open(100);
  ASSERT_TRUE(gate.enter_watermark());
  EXPECT_FALSE(gate.enter({Kind::kMark}, now, steps));
  EXPECT_EQ(after(true), "wait watermark");
  EXPECT_EQ(after(gate.wakes() && gate.wake()), "take entry");
}

TEST_F(GateCore, MakesEntriesWaitForThePace) {
  open(100, false);
  bool is_in_pace = false;
  gate.keep_pace([&] { return is_in_pace; });
  EXPECT_EQ(enter() + " " + enter({Kind::kResults}), "wait wait");
  EXPECT_FALSE(gate.wakes());
  is_in_pace = true;
  EXPECT_EQ(after(gate.wakes() && gate.wake()), "take entry take entry");
}

TEST_F(GateCore, SuitsBlocksOnlyIfItMayFormLongRuns) {
  EXPECT_FALSE(gate.suits_blocks());
  gate.change_limit([](InFlight& limit) { limit.observe(std::chrono::nanoseconds(100), 8, 1); });
  EXPECT_TRUE(gate.suits_blocks());
  Gate other = gate;
  other.change_limit([](InFlight& limit) { limit.keep_runs_short(); });
  EXPECT_FALSE(other.suits_blocks());
  gate.make_no_runs();
  EXPECT_FALSE(gate.suits_blocks());
}

TEST(TimesOfAGate, AddUpTheWaitsAndFindTheOldestElement) {
  const auto at = [](int ms) { return GateTimes::TimePoint(milliseconds(ms)); };
  GateTimes times;
  times.set_blocked(true, at(10));
  times.set_blocked(false, at(13));
  times.set_blocked(true, at(20));
  EXPECT_EQ(times.blocked(at(24)), milliseconds(7));
  EXPECT_EQ(times.oldest(5, 0, at(100)), milliseconds(0));
  EXPECT_EQ(times.oldest(9, 4, at(200)), milliseconds(100));
  EXPECT_EQ(times.oldest(9, 5, at(250)), milliseconds(50));
  EXPECT_EQ(times.oldest(9, 9, at(300)), milliseconds(0));
}

}  // namespace
}  // namespace penstock::client
