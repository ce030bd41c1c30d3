#include "client/core/key_batching.hpp"

#include <gtest/gtest.h>

#include "client/core/task_recovery.hpp"
#include "client/core/travel_cost.hpp"

namespace penstock::client {
namespace {

struct KeysOfATask : ::testing::Test {
  using Duration = KeyBatching::Duration;

  std::size_t keys(Duration pace, std::size_t elements, std::size_t busy_keys = 10'000, std::size_t threads = 2) const {
    TaskLoad task;
    while (batching.add(task, pace, {.calls = elements}, busy_keys, threads)) {
    }
    return task.keys;
  }

  KeyBatching batching;
};

TEST_F(KeysOfATask, AreLimitedByTheirRunTimeAndTheirNumber) {
  EXPECT_EQ(keys(Duration(10), 1), Batching::kMost);
  EXPECT_EQ(keys(Duration(1000), 30), 6U);
  EXPECT_EQ(keys(Duration(1000), 4000), 1U);
}

TEST_F(KeysOfATask, LeaveAShareForEachThread) {
  EXPECT_EQ(keys(Duration(10), 1, 100, 4), 25U);
  EXPECT_EQ(keys(Duration(10), 1, 2, 2), 1U);
  EXPECT_EQ(keys(Duration(10), 1, 100, 0), 100U);
}

TEST_F(KeysOfATask, AreNeverSlowOrUnknown) {
  EXPECT_EQ(keys(std::chrono::microseconds(60), 1), 1U);
  EXPECT_EQ(keys(KeyBatching::kUnknown, 1), 1U);
}

TEST_F(KeysOfATask, AreExpectedToBeLikeEarlierNewKeys) {
  EXPECT_EQ(batching.observe(KeyBatching::kUnknown, Duration(1000), 10), Duration(100));
  EXPECT_FALSE(batching.is_slow(KeyBatching::kUnknown));
  const Duration slow = batching.observe(KeyBatching::kUnknown, std::chrono::seconds(1), 1);
  EXPECT_TRUE(batching.is_slow(slow));
  for (int i = 0; i < 100; ++i) batching.observe(slow, std::chrono::seconds(1), 1);
  EXPECT_FALSE(batching.is_slow(KeyBatching::kUnknown)) << "one slow key says little about the others";
  for (int i = 0; i < 3; ++i) batching.observe(KeyBatching::kUnknown, std::chrono::seconds(1), 1);
  EXPECT_TRUE(batching.is_slow(KeyBatching::kUnknown));
}

TEST_F(KeysOfATask, AreLimitedByTheirBytesUnlessOneIsAlone) {
  const TaskLoad half{.calls = 1, .bytes = TaskLoad::kMostBytes / 2};
  TaskLoad task;
  EXPECT_TRUE(batching.add(task, Duration(10), half, 100, 1));
  EXPECT_TRUE(batching.add(task, Duration(10), half, 100, 1));
  EXPECT_FALSE(batching.add(task, Duration(10), {.calls = 1, .bytes = 1}, 100, 1));
  TaskLoad empty;
  EXPECT_TRUE(batching.add(empty, Duration(10), {.calls = 1, .bytes = 2 * TaskLoad::kMostBytes}, 100, 1));
}

TEST(LoadOfATask, HasRoomUntilItReachesALimit) {
  TaskLoad load;
  load.add(TaskLoad::kMostCalls - 1, TaskLoad::kMostBytes - 1);
  EXPECT_TRUE(load.has_room());
  EXPECT_FALSE(load.has_room(10));
  EXPECT_FALSE(TaskLoad{.calls = TaskLoad::kMostCalls}.has_room());
  EXPECT_FALSE(TaskLoad{.bytes = TaskLoad::kMostBytes}.has_room());
}

TEST(LoadOfATask, TakesFewerCallsIfTheirResultsAreLargeButAtLeastOne) {
  EXPECT_EQ(TaskLoad{.calls = 96}.calls_that_fit(8), 4000U);
  EXPECT_EQ(TaskLoad().calls_that_fit(TaskLoad::kMostBytes / 4), 4U);
  EXPECT_EQ(TaskLoad().calls_that_fit(2 * TaskLoad::kMostBytes), 1U);
}

TEST(TasksOfARound, AreTwoForEachThreadUnlessTheyWouldBeTooShort) {
  KeyBatching batching;
  EXPECT_EQ(batching.calls_per_task(1, 4), 1U);
  EXPECT_EQ(batching.calls_per_task(81, 4), 11U);
  batching.observe_round(std::chrono::microseconds(100), 100);
  EXPECT_EQ(batching.calls_per_task(81, 4), 500U);
  EXPECT_EQ(batching.calls_per_task(8000, 4), 1000U);
  batching.observe_round({}, 0);
  EXPECT_EQ(batching.calls_per_task(81, 4), 500U) << "a round without calls says nothing about their run time";
  batching.observe_round({}, 100);
  EXPECT_EQ(batching.calls_per_task(81, 4), 500'000U);
}

constexpr TaskContents kOneCall{};
constexpr TaskContents kOneKey{.has_several_calls = true};
constexpr TaskContents kSeveralKeys{.has_several_keys = true, .has_several_calls = true};

TEST(TaskRecovery, IsolatesTheCallsOfATaskThatHasKilledItsWorkers) {
  EXPECT_EQ(recovery_from(FailureCause::kKilledWorkers, kSeveralKeys), Recovery::kIsolateCalls);
  EXPECT_EQ(recovery_from(FailureCause::kKilledWorkers, kOneKey), Recovery::kIsolateCalls);
  EXPECT_EQ(recovery_from(FailureCause::kKilledWorkers, kOneCall), Recovery::kFailCalls);
}

TEST(TaskRecovery, SeparatesTheKeysBeforeItBlamesAState) {
  EXPECT_EQ(recovery_from(FailureCause::kOther, kSeveralKeys), Recovery::kSeparateKeys);
  EXPECT_EQ(recovery_from(FailureCause::kOther, kOneKey), Recovery::kBlameState);
  EXPECT_EQ(recovery_from(FailureCause::kOther, kOneCall), Recovery::kBlameState);
}

TEST(TaskRecovery, RunsNothingAgainAfterAnOutage) {
  for (const TaskContents task : {kOneCall, kOneKey, kSeveralKeys})
    EXPECT_EQ(recovery_from(FailureCause::kOutage, task), Recovery::kFailCalls);
}

TEST(CostOfTravel, ACheapKeyedFunctionIsReportedOnceItsTravelIsNoticeable) {
  constexpr std::chrono::milliseconds kRun{10};
  TravelCost rounds;
  EXPECT_FALSE(rounds.add_round(600'000, 0, {}, kRun));
  EXPECT_TRUE(rounds.add_round(600'000, 0, {}, kRun));
  TravelCost tasks;
  EXPECT_FALSE(tasks.add_task(60'000, 0, kRun));
  EXPECT_TRUE(tasks.add_task(60'000, 0, kRun));
}

TEST(CostOfTravel, ASlowFunctionIsNotReportedUntilItsStatesGrow) {
  constexpr std::chrono::seconds kRun{1};
  TravelCost cost;
  EXPECT_FALSE(cost.add_round(1'000'000, 0, {}, kRun));
  EXPECT_TRUE(cost.add_round(1'000'000, 1'000'000'000, {}, kRun));
}

}  // namespace
}  // namespace penstock::client
