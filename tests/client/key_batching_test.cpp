#include "client/core/key_batching.hpp"

#include <gtest/gtest.h>

#include "client/core/travel_cost.hpp"

namespace penstock::client {
namespace {

struct KeysOfATask : ::testing::Test {
  using Duration = KeyBatching::Duration;

  std::size_t keys(Duration pace, std::size_t elements, std::size_t busy_keys = 10'000, std::size_t threads = 2) const {
    KeyBatching::Load task;
    while (batching.add(task, pace, elements, busy_keys, threads)) {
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
