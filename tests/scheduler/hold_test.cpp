#include "scheduler/core/hold.hpp"

#include <gtest/gtest.h>

#include <chrono>

namespace penstock::scheduler {
namespace {

using namespace std::chrono_literals;

TEST(ResultHold, AppliesWhileManyTasksRunAndAsManyWait) { EXPECT_TRUE(may_hold(10ms, 8, 64, 64)); }

TEST(ResultHold, DoesNotApplyIfFewTasksRun) { EXPECT_FALSE(may_hold(10ms, 8, 63, 10'000)); }

TEST(ResultHold, DoesNotApplyIfAThreadCouldBecomeIdle) { EXPECT_FALSE(may_hold(10ms, 8, 1000, 999)); }

TEST(ResultHold, DoesNotApplyToShortTasks) { EXPECT_FALSE(may_hold(1ms, 8, 1000, 10'000)); }

TEST(ResultHold, DoesNotApplyToLargeResults) { EXPECT_FALSE(may_hold(10ms, kMostHeldBytes + 1, 1000, 10'000)); }

}  // namespace
}  // namespace penstock::scheduler
