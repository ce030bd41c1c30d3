// Single rules of the client core. random_events_test.cpp tests them together.
#include "client/core/core.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "proto/limits.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::client {
namespace {

using namespace std::chrono_literals;
using penstock::matchers::ElementsAre;
using testing::IsEmpty;

// The text of an action, without the ids that tests do not need.
struct Text {
  std::string operator()(const SendPlan& action) const { return "plan " + number(action.plan); }
  std::string operator()(const SendForgetPlan& action) const { return "forget plan " + number(action.plan); }
  std::string operator()(const SendTask& action) const {
    return "task " + number(action.dispatch.send) + " at " + number(action.dispatch.position) + ": " +
           std::string(action.input) + (action.stored.empty() ? "" : " with " + action.stored[0].value->worker);
  }
  std::string operator()(const SendBatch& action) const {
    return "batch " + number(action.dispatch.send) + " of " + std::to_string(action.inputs.size());
  }
  std::string operator()(const SendCancel& action) const {
    return "cancel " + number(action.send) + (action.input ? " input " + std::to_string(*action.input) : "");
  }
  std::string operator()(const SendFree& action) const { return "free on " + action.value->worker; }
  std::string operator()(const SendQuestion& action) const { return "ask " + number(action.id); }
  std::string operator()(const SendWithdraw& action) const { return "withdraw " + action.name; }
  std::string operator()(const SendBeat&) const { return "beat"; }
  std::string operator()(const ReadValue& action) const { return "read from " + action.value->worker; }
  std::string operator()(const Settle& action) const {
    if (const auto* const value = std::get_if<std::string>(&action.outcome)) return "value " + *value;
    if (std::holds_alternative<StoredResult>(action.outcome)) return "stored";
    if (const auto* const text = std::get_if<SharedText>(&action.outcome)) return "read " + std::string(**text);
    return "failed: " + std::get<FailurePtr>(action.outcome)->text + (action.can_rerun ? ", can rerun" : "");
  }
  template <class Other>
  std::string operator()(const Other&) const {
    return "";
  }

  template <class Id>
  static std::string number(Id id) {
    return std::to_string(static_cast<std::uint64_t>(id));
  }
};

class ClientCoreRules : public testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  ClientCoreRules() {
    make_plan(1, {"f", 2, 0s, 1});
    handle(Connected{});
    handle(ClusterChanged{1});
  }

  Texts handle(Event event) {
    std::vector<Action> actions;
    core_.handle(std::move(event), now_, actions);
    core_.check_invariants();
    Texts texts;
    for (const Action& action : actions) {
      if (std::string text = std::visit(Text(), action); !text.empty()) texts.push_back(std::move(text));
      if (const auto* const task = std::get_if<SendTask>(&action)) failed_on_ = task->dispatch.failed_on;
      if (const auto* const log = std::get_if<Log>(&action)) logged_ += log->text;
      if (const auto* const end = std::get_if<Settle>(&action)) {
        if (const auto* const stored = std::get_if<StoredResult>(&end->outcome)) stored_ = stored->value;
      }
    }
    return texts;
  }
  Texts wait(Duration time) {
    now_ += time;
    return handle(Tick{});
  }
  void make_plan(std::uint32_t id, PlanTerms terms) {
    plans_.push_back(std::make_shared<char>());
    const PlanPtr handle_of(plans_.back(), reinterpret_cast<const detail::Plan*>(plans_.back().get()));
    handle(PlanMade{PlanId{id}, std::move(terms), handle_of});
  }
  Texts submit(std::string input, bool wanted_here = true, std::uint32_t plan = 1) {
    return submit(Input{absl::Cord(std::move(input))}, wanted_here, plan);
  }
  Texts submit(Input input, bool wanted_here = true, std::uint32_t plan = 1) {
    last_ = core_.next_task();
    receivers_.push_back(std::make_shared<char>());
    const Receiver receiver(receivers_.back(), reinterpret_cast<detail::Cell*>(receivers_.back().get()));
    return handle(TaskSubmitted{PlanId{plan}, std::move(input), receiver, wanted_here});
  }
  // Task "a" arrives at worker w1, which does not have the value "model".
  Texts miss_a_broadcast() {
    make_plan(2, {"store", 0, 0s, 1});
    make_plan(3, {"share", 0, 0s, 1});
    handle(BroadcastMade{"model", PlanId{2}, PlanId{3}, Input{absl::Cord("m")}});
    submit("a");
    handle(Written{});
    return handle(
        OutcomeArrived{SendId{1}, failed({FailureKind::kInputLost, proto_limits::kSharedValue, "model", "", "w1"})});
  }
  Texts cancel(TaskId task) {
    const auto at = static_cast<std::size_t>(task) - static_cast<std::size_t>(first_);
    return handle(TaskCancelled{task, reinterpret_cast<const detail::Cell*>(receivers_[at].get())});
  }
  static Result raised() { return std::make_unique<Failure>(Failure{FailureKind::kRaised, "", "no"}); }
  static Result failed(Failure failure) { return std::make_unique<Failure>(std::move(failure)); }
  static Result on(const std::string& worker) {
    return std::make_shared<const Location>(Location{worker, 7, 1, 100, worker});
  }

  TimePoint now_{1h};
  Core core_;
  const TaskId first_ = core_.next_task();
  TaskId last_{};
  ValueId stored_{};
  WorkersPtr failed_on_;  // of the last task that was sent
  std::string logged_;
  std::vector<std::shared_ptr<char>> plans_, receivers_;
};

TEST_F(ClientCoreRules, SendsOneMessageAtATime) {
  EXPECT_THAT(submit("a"), ElementsAre("plan 1", "task 1 at 256: a"));
  EXPECT_THAT(submit("b"), IsEmpty());
  EXPECT_THAT(submit("c"), IsEmpty());
  EXPECT_THAT(handle(Written{}), ElementsAre("task 2 at 257: b", "task 3 at 258: c"));
  EXPECT_THAT(handle(BeatDue{}), IsEmpty()) << "the message is a heartbeat, too";
  EXPECT_THAT(handle(Written{}), IsEmpty());
  EXPECT_THAT(handle(BeatDue{}), ElementsAre("beat"));
}

TEST_F(ClientCoreRules, HoldsTheTasksOfABurstUntilItEndsOrTakesTooLong) {
  handle(BurstBegan{});
  EXPECT_THAT(submit("a"), IsEmpty());
  EXPECT_EQ(core_.next_deadline(), now_ + proto_limits::kLongestHold);
  EXPECT_THAT(wait(proto_limits::kLongestHold), ElementsAre("plan 1", "task 1 at 256: a"));
  EXPECT_THAT(submit("b"), IsEmpty());
  EXPECT_THAT(handle(Written{}), IsEmpty());
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, std::string("A")}), ElementsAre("value A"));
  EXPECT_THAT(handle(BurstEnded{}), ElementsAre("task 2 at 257: b"));
}

TEST_F(ClientCoreRules, DoesNotHoldALargeTaskThatArrivedDuringAWrite) {
  submit("a");
  handle(BurstBegan{});
  EXPECT_THAT(submit(std::string(1 << 20, 'x')), IsEmpty());
  EXPECT_EQ(handle(Written{}).size(), 1u);
}

TEST_F(ClientCoreRules, SendsEverythingAgainOnANewConnection) {
  submit("a");
  submit("b");
  handle(Disconnected{});
  submit("c");
  EXPECT_THAT(handle(Connected{}), ElementsAre("plan 1", "task 1 at 256: a", "task 2 at 257: b", "task 3 at 258: c"));
}

TEST_F(ClientCoreRules, ARetriedTaskKeepsItsPosition) {
  submit("a");
  handle(Written{});
  submit("b");
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, raised()}), ElementsAre("task 3 at 256: a"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{3}, raised()}), ElementsAre("task 4 at 256: a"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{4}, raised()}), ElementsAre("failed: no, can rerun"));
}

TEST_F(ClientCoreRules, ATaskThatTimesOutTwiceGetsTheResultOfItsThirdAttempt) {
  EXPECT_THAT(submit("a"), ElementsAre("plan 1", "task 1 at 256: a"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, failed({FailureKind::kTimedOut})}), ElementsAre("task 2 at 256: a"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{2}, failed({FailureKind::kTimedOut})}), ElementsAre("task 3 at 256: a"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{3}, std::string("7")}), ElementsAre("value 7"));
  EXPECT_THAT(wait(1h), IsEmpty());
}

TEST_F(ClientCoreRules, APauseSurvivesAReconnect) {
  make_plan(2, {"g", 1, 10s, 1});
  submit("a", true, 2);
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, raised()}), IsEmpty());
  handle(Disconnected{});
  EXPECT_THAT(handle(Connected{}), IsEmpty());
  EXPECT_THAT(wait(9s), IsEmpty());
  EXPECT_THAT(wait(1s), ElementsAre("plan 2", "task 1 at 256: a"));
}

TEST_F(ClientCoreRules, ATaskOfALostBatchIsSentAlone) {
  make_plan(2, {"g", 0, 0s, 10});
  submit("x");
  for (const char* input : {"a", "b", "c"}) submit(input, true, 2);
  EXPECT_THAT(handle(Written{}), ElementsAre("plan 2", "batch 2 of 3"));
  handle(Written{});
  EXPECT_THAT(cancel(TaskId{258}), ElementsAre("failed: the task was cancelled", "cancel 2 input 1"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{2}, failed({FailureKind::kWorkerLost})}),
              ElementsAre("plan 2", "task 3 at 259: c", "task 4 at 257: a"));
}

TEST_F(ClientCoreRules, TheRestOfAnInterruptedBatchIsSentAlone) {
  make_plan(2, {"g", 0, 0s, 10});
  submit("x");
  for (const char* input : {"a", "b", "c"}) submit(input, true, 2);
  handle(Written{});
  handle(Written{});
  BatchArrived first{SendId{2}, {}, 1s};
  first.results.emplace_back("A");
  EXPECT_THAT(handle(std::move(first)), ElementsAre("value A", "plan 2", "task 3 at 258: b", "task 4 at 259: c"));
}

class FailedSetup : public ClientCoreRules {
 protected:
  FailedSetup() {
    make_plan(2, {"g", 0, 0s, 1});
    handle(ClusterChanged{100});
  }
  Texts add() {
    Texts texts = submit("x", true, 2);
    handle(Written{});
    return texts;
  }
  Texts fail(std::uint64_t send, FailureKind kind = FailureKind::kWorkerLost, Duration run = {}) {
    const Failure failure{.kind = kind, .text = "model", .outage = true, .in_setup = true};
    Texts texts = handle(OutcomeArrived{SendId{send}, failed(failure), run});
    handle(Written{});
    return texts;
  }
  const std::string failure_ = "failed: model, can rerun";
};

TEST_F(FailedSetup, FailsTheOtherTasksOfItsPlanAtTheSecondTime) {
  for (int i = 0; i < 3; ++i) add();
  submit("of another plan");
  handle(Written{});
  EXPECT_THAT(fail(1), ElementsAre(failure_));
  EXPECT_THAT(fail(2), ElementsAre(failure_, failure_, "cancel 3"));
  EXPECT_EQ(core_.load().tasks, 1U);
}

TEST_F(FailedSetup, RefusesNewTasksForAGrowingTime) {
  for (std::uint64_t send = 1; send <= 3; ++send) {
    add();
    fail(send);
  }
  EXPECT_THAT(add(), ElementsAre(failure_));
  wait(1s);
  EXPECT_THAT(add(), ElementsAre("task 4 at 260: x"));
  fail(4);
  wait(1s);
  EXPECT_THAT(add(), ElementsAre(failure_));
}

TEST_F(FailedSetup, IsForgottenAfterASuccess) {
  for (int i = 0; i < 4; ++i) add();
  fail(1);
  handle(OutcomeArrived{SendId{2}, "y"});
  EXPECT_THAT(fail(3), ElementsAre(failure_));
}

TEST_F(FailedSetup, ThatThrowsCountsWithItsRunTime) {
  for (int i = 0; i < 6; ++i) add();
  for (std::uint64_t send = 1; send <= 3; ++send)
    EXPECT_THAT(fail(send, FailureKind::kRaised, 1ms), ElementsAre(failure_));
  EXPECT_THAT(fail(4, FailureKind::kRaised, 5s), ElementsAre(failure_));
  EXPECT_THAT(fail(5, FailureKind::kRaised, 5s), ElementsAre(failure_, failure_, "cancel 6"));
}

TEST_F(ClientCoreRules, CancellingTheLastTaskOfABatchCancelsTheBatch) {
  make_plan(2, {"g", 0, 0s, 10});
  submit("x");
  for (const char* input : {"a", "b"}) submit(input, true, 2);
  handle(Written{});
  handle(Written{});
  EXPECT_THAT(cancel(TaskId{257}), ElementsAre("failed: the task was cancelled", "cancel 2 input 0"));
  handle(Written{});
  EXPECT_THAT(cancel(TaskId{258}), ElementsAre("failed: the task was cancelled", "cancel 2"));
  EXPECT_THAT(handle(BatchArrived{SendId{2}, {}}), IsEmpty());
}

TEST_F(ClientCoreRules, OutcomesThatDoNotFitAreFailures) {
  submit("a");
  EXPECT_THAT(handle(BatchArrived{SendId{1}, {}}),
              ElementsAre("failed: the message with its outcome cannot be read, can rerun"));
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, "twice"}), IsEmpty());
  EXPECT_THAT(handle(OutcomeArrived{SendId{1000}, "unknown"}), IsEmpty());
}

TEST_F(ClientCoreRules, AnImpossibleRunTimeIsLimited) {
  std::uint64_t send = 0;
  for (const Duration run : {Duration::max(), Duration::min(), Duration::max()}) {
    submit("a");
    handle(Written{});
    std::vector<Action> actions;
    core_.handle(OutcomeArrived{SendId{++send}, "b", run}, now_, actions);
    EXPECT_EQ(std::get<Settle>(actions.at(0)).run, run < 0s ? 0h : 24h * 365);
  }
}

TEST_F(ClientCoreRules, ALargeResultIsReadAndThenFreed) {
  submit("a");
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, on("w1")}), ElementsAre("read from w1"));
  const std::string_view text = "large";
  EXPECT_THAT(handle(ValueRead{last_, ValueRead::End::kRead, std::make_shared<const std::string_view>(text)}),
              ElementsAre("read large", "free on w1"));
  EXPECT_EQ(core_.stored_values(), 0u);
}

TEST_F(ClientCoreRules, ALostValueIsMadeOnceForAllWhoNeedIt) {
  submit("a", false);
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, on("w1")}), ElementsAre("stored"));
  for (int i = 0; i < 2; ++i) {
    Input input{absl::Cord("b")};
    input.parts.push_back({0, stored_});
    submit(std::move(input));
    handle(Written{});
  }
  Failure lost{FailureKind::kInputLost};
  lost.lost_inputs = {0};
  EXPECT_THAT(handle(OutcomeArrived{SendId{2}, failed(lost)}), ElementsAre("free on w1", "task 4 at 256: a"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{3}, failed(lost)}), IsEmpty());
  EXPECT_THAT(handle(OutcomeArrived{SendId{4}, on("w2")}),
              ElementsAre("task 5 at 256: b with w2", "task 6 at 256: b with w2"));
  EXPECT_EQ(core_.remade_values(), 1u);
}

TEST_F(ClientCoreRules, ALostValueIsUsedBeforeLaterOnesAreMadeAgain) {
  std::vector<ValueId> values;
  for (const char* input : {"a", "b"}) {
    submit(input, false);
    handle(Written{});
    handle(OutcomeArrived{SendId{values.size() + 1}, on("w1")});
    values.push_back(stored_);
  }
  handle(Disconnected{});
  for (const ValueId value : values) {
    Input input{absl::Cord("use")};
    input.parts.push_back({0, value});
    submit(std::move(input));
  }
  EXPECT_THAT(handle(Connected{}), ElementsAre("plan 1", "task 1 at 256: a", "task 2 at 257: b"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, on("w2")}), ElementsAre("task 3 at 256: use with w2"));
}

TEST_F(ClientCoreRules, APinnedTaskWaitsForItsWorkerAfterAReconnect) {
  PlanTerms terms{"g", 0, 0s, 1};
  terms.worker = std::make_shared<const std::string>("w1");
  make_plan(2, std::move(terms));
  submit("a", true, 2);
  handle(Disconnected{});
  handle(Connected{});
  handle(Written{});
  const Failure nobody{FailureKind::kNoWorker, "", "w1 is not there"};
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, failed(nobody)}), IsEmpty());
  EXPECT_THAT(wait(200ms), ElementsAre("task 2 at 256: a"));
  handle(Written{});
  now_ += 10s;
  EXPECT_THAT(handle(OutcomeArrived{SendId{2}, failed(nobody)}), ElementsAre("failed: w1 is not there, can rerun"));
}

TEST_F(ClientCoreRules, TheValueOfACancelledTaskIsFreed) {
  submit("a", false);
  handle(Written{});
  EXPECT_THAT(cancel(last_), ElementsAre("failed: the task was cancelled", "cancel 1"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, on("w1")}), IsEmpty());
  EXPECT_THAT(wait(proto_limits::kLongestHold), ElementsAre("free on w1"));
}

TEST_F(ClientCoreRules, ABroadcastIsDroppedWhenItsLastWorkerHasIt) {
  EXPECT_THAT(miss_a_broadcast(), ElementsAre("plan 2", "task 2 at 256: m"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{2}, on("w1")}), ElementsAre("plan 3", "task 3 at 257:  with w1"));
  handle(Written{});
  EXPECT_THAT(handle(BroadcastDropped{"model"}), IsEmpty());
  EXPECT_THAT(wait(10ms), IsEmpty()) << "the worker would get the value after it was told to free it";
  EXPECT_THAT(handle(OutcomeArrived{SendId{3}, ""}), ElementsAre("free on w1", "task 4 at 256: a"));
}

// Otherwise tasks with a higher priority would miss the value again and again, and fill the worker with that.
TEST_F(ClientCoreRules, ATaskWaitsWhileTheWorkerIsTooFullToGetABroadcast) {
  miss_a_broadcast();
  handle(Written{});
  handle(OutcomeArrived{SendId{2}, on("w1")});
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{3}, failed({FailureKind::kRefused, "", "w1 is full"})}), IsEmpty());
  EXPECT_THAT(wait(50ms), ElementsAre("task 4 at 257:  with w1"));
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{4}, ""}), ElementsAre("task 5 at 256: a"));
}

TEST_F(ClientCoreRules, ANameIsPublishedAgainInEachSession) {
  const QuestionPtr question(std::make_shared<char>(), nullptr);
  const ReplyPtr reply(std::make_shared<char>(), nullptr);
  EXPECT_THAT(handle(Asked{question, "x"}), ElementsAre("ask 1"));
  handle(Written{});
  handle(Answered{QuestionId{1}, reply});
  handle(Disconnected{});
  EXPECT_THAT(handle(Connected{}), ElementsAre("ask 2"));
  handle(Written{});
  handle(Answered{QuestionId{2}, reply, true});  // the scheduler still knows the last connection
  EXPECT_THAT(handle(BeatDue{}), ElementsAre("ask 3"));
  handle(Written{});
  EXPECT_THAT(handle(NameWithdrawn{"x"}), ElementsAre("withdraw x"));
}

TEST_F(ClientCoreRules, ALateWithdrawalDoesNotReachANewerValue) {
  const QuestionPtr question(std::make_shared<char>(), nullptr);
  const ReplyPtr reply(std::make_shared<char>(), nullptr);
  handle(Asked{question, "x"});
  handle(Written{});
  EXPECT_THAT(handle(NameWithdrawn{"x"}), IsEmpty());
  EXPECT_THAT(handle(Asked{question, "x"}), ElementsAre("ask 2"));
  handle(Written{});
  EXPECT_THAT(handle(Answered{QuestionId{1}, reply}), IsEmpty());
}

TEST_F(ClientCoreRules, AnInputThatNoMessageCanCarryIsRefused) {
  absl::Cord large(std::string(1 << 20, 'x'));
  while (large.size() <= proto_limits::kMaxValueBytes) large.Append(absl::Cord(large));
  const auto texts = submit(Input{large});
  ASSERT_EQ(texts.size(), 1u);
  EXPECT_THAT(texts[0], testing::StartsWith("failed: the arguments have "));
}

TEST_F(ClientCoreRules, AClosedClientRefusesTasks) {
  submit("a");
  EXPECT_THAT(handle(Closed{FailureKind::kCancelled, "closed"}), ElementsAre("failed: closed"));
  EXPECT_THAT(submit("b"), ElementsAre("failed: closed, can rerun"));
}

TEST_F(ClientCoreRules, TellsOnWhichWorkersARetryHasFailed) {
  submit("a");
  handle(Written{});
  handle(OutcomeArrived{SendId{1}, failed({FailureKind::kRaised, "", "no", "f", "w1", 1})});
  wait(0s);
  handle(Written{});
  handle(OutcomeArrived{SendId{2}, failed({FailureKind::kRaised, "", "no", "f", "w2", 2})});
  wait(0s);
  ASSERT_NE(failed_on_, nullptr);
  EXPECT_THAT(*failed_on_, ElementsAre("w1", "w2"));
}

TEST_F(ClientCoreRules, ReplacesLargeArgumentsByACopyOfTheirSmallResult) {
  make_plan(2, {"store", 0, 0s, 1});
  handle(StorePlanChosen{PlanId{2}});
  submit(std::string(1000, 'a'), false);
  handle(Written{});
  EXPECT_THAT(handle(OutcomeArrived{SendId{1}, on("w1")}), ElementsAre("read from w1", "stored"));

  // The next value of a chain gets a copy too, although the first copy is not here yet. Otherwise that one would stay.
  const ValueId first = stored_;
  Input next;
  next.parts.push_back({0, first});
  submit(std::move(next), false);
  handle(Written{});
  handle(ValueDropped{first});
  EXPECT_THAT(handle(OutcomeArrived{SendId{2}, on("w2")}), testing::Contains("read from w2"));
}

}  // namespace
}  // namespace penstock::client
