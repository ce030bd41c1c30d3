// Tests where tasks run after a failure, and how the scheduler finds a broken worker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "tests/support/matchers.hpp"
#include "tests/support/scheduler_runs.hpp"

namespace penstock::scheduler::testing {
namespace {

using penstock::matchers::ElementsAre;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// The worker w1 is busy with the task "long", and w2 is idle.
class FailingWorker : public SchedulerRunsTest {
 protected:
  FailingWorker() {
    handle(worker(1));
    submit("long");
    handle(worker(2));
  }

  void fail_three_tasks() {
    for (const std::string input : {"a", "b", "c"}) {
      submit(input);
      fail(input);
    }
  }
  void prove_it_broken() {
    fail_three_tasks();
    for (const std::string input : {"a", "b", "c"}) submit(input, 1, {"w2"});
    for (const std::string input : {"long", "a", "b", "c"}) finish(input);
  }
  // The tasks of this plan succeed on w2, and alternate with those that fail there. At the end, w1 becomes free.
  void fail_between_tasks_of_plan(std::uint32_t plan) {
    for (const std::string input : {"a", "b", "c", "d", "e"}) {
      submit("key", plan);
      finish("key", absl::Cord(), Duration{1000});
      submit(input);
      fail(input);
    }
    finish("long");
    while (!runs_.empty()) finish(std::string(runs_.front().input));
  }
  std::ptrdiff_t failed_tasks() const {
    return std::ranges::count_if(outcomes_,
                                 [](const auto& each) { return std::holds_alternative<Failure>(each.second); });
  }
  std::string why_broken() const { return snapshot().workers.at(1).broken; }
};

TEST_F(FailingWorker, DoesNotGetTheRetryOfItsTask) {
  submit("retry", 1, {"w2"});
  submit("new");
  EXPECT_THAT(running(), ElementsAre("long on w1", "new on w2"));
  finish("new");
  finish("long");
  EXPECT_THAT(running(), ElementsAre("retry on w1"));
}

TEST_F(FailingWorker, GetsARetryThatHasFailedEverywhere) {
  submit("retry", 1, {"w1", "w2"});
  EXPECT_THAT(running(), ElementsAre("long on w1", "retry on w2"));
}

TEST_F(FailingWorker, GetsARetryWhenTheLastOtherWorkerHasLeft) {
  finish("long");
  submit("other");
  const bool is_on_first = running().front() == "other on w1";
  submit("retry", 1, {is_on_first ? "w2" : "w1"});
  const WorkerId other = runs_.front().worker;
  handle(WorkerLeaving{other});
  finish("other");
  handle(WorkerLeft{other});
  advance(seconds(2));
  EXPECT_EQ(running().back(), is_on_first ? "retry on w2" : "retry on w1");
  outcomes_.clear();
  fail("retry");
  EXPECT_EQ(outcomes_.size(), 1U);
}

TEST_F(FailingWorker, GetsARetryAsAFreeTrialIfTheOthersStayBusy) {
  submit("retry", 1, {"w2"});
  advance(seconds(11));
  EXPECT_THAT(running(), ElementsAre("long on w1", "retry on w2"));
  fail("retry");
  EXPECT_THAT(outcomes_, IsEmpty());
  finish("long");
  EXPECT_THAT(running(), ElementsAre("retry on w1"));
  EXPECT_EQ(runs_.front().attempt, 1U);
}

TEST_F(FailingWorker, FailsNoTaskAfterThreeFailuresButIsNotAccusedYet) {
  fail_three_tasks();
  submit("d");
  fail("d");
  advance(seconds(9));
  EXPECT_THAT(running(), ElementsAre("long on w1"));
  EXPECT_EQ(outcomes_.size(), 3U);
  EXPECT_EQ(why_broken(), "");
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(FailingWorker, IsNamedOnceWhenItsTasksSucceedElsewhere) {
  prove_it_broken();
  ASSERT_EQ(warnings_.size(), 1U);
  EXPECT_THAT(warnings_.front(), HasSubstr("'w2'"));
  EXPECT_THAT(why_broken(), HasSubstr("no data"));
}

TEST_F(FailingWorker, GetsTrialsThatBecomeRarerAndFailNoTask) {
  prove_it_broken();
  submit("long");
  submit("d");
  outcomes_.clear();
  int trials = 0;
  for (int second = 0; second < 120; ++second) {
    advance(seconds(1));
    if (runs_.size() == 1) continue;
    fail(std::string(runs_.back().input));
    submit("after " + std::to_string(++trials));
  }
  EXPECT_GE(trials, 6);
  EXPECT_LE(trials, 9);
  EXPECT_THAT(outcomes_, IsEmpty());
}

TEST_F(FailingWorker, GetsWorkAgainAfterASuccessfulTrial) {
  prove_it_broken();
  for (const std::string input : {"long", "d", "e"}) submit(input);
  advance(seconds(2));
  finish("d");
  EXPECT_THAT(running(), ElementsAre("long on w1", "e on w2"));
  EXPECT_EQ(why_broken(), "");
}

TEST_F(FailingWorker, StaysBrokenWhenItsProcessIsReplaced) {
  prove_it_broken();
  handle(WorkerLeft{WorkerId{2}});
  WorkerJoined again = worker(3);
  again.name = "w2";
  handle(again);
  submit("long");
  submit("d");
  EXPECT_THAT(running(), ElementsAre("long on w1"));
}

TEST_F(FailingWorker, DoesNotGetTheRetryFromAnotherWorkerOfItsMachine) {
  handle(worker(3));
  for (const std::string input : {"a", "b"}) submit(input);
  for (const std::string input : {"a", "b"}) fail(input);
  submit("retry", 1, {"w3"});
  fail("retry");
  EXPECT_EQ(outcomes_.size(), 2U);
  finish("long");
  EXPECT_THAT(running(), ElementsAre("retry on w1"));
}

TEST_F(FailingWorker, KeepsAllItsThreadsBusyWhileItIsSuspected) {
  handle(WorkerLeft{WorkerId{2}});
  handle(worker(3, 3));
  submit("hours");
  fail_three_tasks();
  for (const std::string input : {"d", "e"}) submit(input);
  EXPECT_THAT(running(), ElementsAre("long on w1", "hours on w3", "d on w3", "e on w3"));
}

TEST_F(FailingWorker, UsesNoAttemptWhileTheSoundWorkerMayReturn) {
  prove_it_broken();
  handle(WorkerLeft{WorkerId{1}});
  outcomes_.clear();
  submit("d");
  for (int second = 0; second < 29; ++second) {
    advance(seconds(1));
    if (!runs_.empty()) fail("d");
  }
  EXPECT_THAT(outcomes_, IsEmpty());
  advance(seconds(2));
  fail("d");
  EXPECT_EQ(outcomes_.size(), 1U);
}

TEST_F(FailingWorker, ReportsBadInputsSoonIfOnlyOtherClientsKeepTheSoundWorkerBusy) {
  add_client({ClientId{2}, "c2"});
  for (int task = 0; task < 50; ++task) submit(std::to_string(task), 1, {}, 2);
  for (int second = 0; second < 4; ++second) {
    while (runs_.size() > 1) fail(std::string(runs_.back().input));
    advance(seconds(1));
  }
  EXPECT_EQ(outcomes_.size(), 50U);
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(FailingWorker, BlamesTheInputBesideALongTaskOnlyIfItFailsOnAnotherMachineToo) {
  std::uint64_t id = 3;
  for (const bool is_same_site : {true, false}) {
    WorkerJoined third = worker(id++);
    if (is_same_site) third.site = "w2";
    handle(third);
    outcomes_.clear();
    for (int task = 0; task < 50; ++task) submit(std::to_string(task));
    for (int second = 0; second < 8; ++second) {
      while (runs_.size() > 1) fail(std::string(runs_.back().input));
      advance(seconds(1));
    }
    EXPECT_EQ(outcomes_.size(), is_same_site ? 6U : 50U);
    handle(WorkerLeft{third.worker});
    handle(ClientLeft{ClientId{1}});
    runs_.clear();
    advance(seconds(40));
    add_client({ClientId{1}, "c1"});
    submit("long");
  }
}

TEST_F(FailingWorker, NamesATaskThatGetsOneTrialAfterTheOther) {
  for (int task = 0; task < 10; ++task) submit(std::to_string(task));
  for (int second = 0; second < 100; ++second) {
    while (runs_.size() > 1) fail(std::string(runs_.back().input));
    advance(seconds(1));
  }
  EXPECT_THAT(warnings_, ::testing::Contains(::testing::HasSubstr("has failed 4 times without using a retry")));
}

TEST_F(FailingWorker, StaysBrokenIfAFilterHasDroppedItsTrial) {
  prove_it_broken();
  for (const std::string input : {"long", "d"}) submit(input);
  advance(seconds(2));
  const SendTask trial = take("d");
  handle(TaskFinished{
      .worker = trial.worker, .task = trial.task, .attempt = 1, .result = absl::Cord(), .is_inconclusive = true});
  EXPECT_NE(why_broken(), "");
}

TEST_F(FailingWorker, IsFoundAlthoughAnotherFunctionKeepsSucceedingThere) {
  add_plan(2, {});
  fail_between_tasks_of_plan(2);
  EXPECT_EQ(failed_tasks(), 3);
  EXPECT_NE(why_broken(), "");
}

TEST_F(FailingWorker, IsFoundAlthoughAFunctionWithTheSameLabelKeepsSucceedingThere) {
  PlanDefined key{ClientId{1}, 2, "key", {"app"}, "f1", "program"};
  key.code = 1;
  handle(key);
  fail_between_tasks_of_plan(2);
  EXPECT_EQ(failed_tasks(), 3);
  EXPECT_NE(why_broken(), "");
}

TEST_F(FailingWorker, IsNoLongerNamedAfterTenMinutesWithoutTasks) {
  prove_it_broken();
  advance(std::chrono::minutes(11));
  EXPECT_EQ(why_broken(), "");
}

TEST_F(FailingWorker, ServesAnotherClientWhoseTrialHasSucceeded) {
  prove_it_broken();
  submit("long");
  add_client({ClientId{2}, "c2"});
  add_plan(2, {}, 2);
  for (const std::string input : {"x", "y", "z"}) submit(input, 2, {}, 2);
  submit("d");
  finish("x");
  finish("y");
  EXPECT_THAT(running(), ElementsAre("long on w1", "z on w2"));
  finish("z");
  EXPECT_THAT(running(), ElementsAre("long on w1"));
}

TEST_F(FailingWorker, GetsFewTrialsIfEachOneHangsForLong) {
  prove_it_broken();
  for (const std::string input : {"long", "d", "e"}) submit(input);
  advance(seconds(9));
  fail("d");
  advance(seconds(60));
  EXPECT_THAT(running(), ElementsAre("long on w1"));
  advance(seconds(30));
  EXPECT_THAT(running(), ElementsAre("long on w1", "e on w2"));
}

TEST_F(FailingWorker, IsFoundAsQuicklyAfterAJobThatHasFailedEverywhere) {
  finish("long");
  for (int task = 0; task < 100; ++task) submit(std::to_string(task));
  while (!runs_.empty()) fail(std::string(runs_.front().input));
  advance(seconds(6));
  submit("long");
  outcomes_.clear();
  for (int task = 0; task < 100; ++task) submit(std::to_string(task));
  while (runs_.size() > 1) fail(std::string(runs_.back().input));
  EXPECT_LE(outcomes_.size(), 3U);
}

TEST_F(FailingWorker, IsNotAtFaultIfTheFunctionFailsEverywhere) {
  finish("long");
  for (int task = 0; task < 100; ++task) submit(std::to_string(task));
  while (!runs_.empty()) fail(std::string(runs_.front().input));
  EXPECT_EQ(outcomes_.size(), 101U);
  EXPECT_THAT(warnings_, IsEmpty());
}

}  // namespace
}  // namespace penstock::scheduler::testing
