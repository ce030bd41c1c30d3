#include "client/core/snapshot_pace.hpp"

#include <gtest/gtest.h>

namespace penstock::client {
namespace {

using std::chrono::milliseconds;

struct SnapshotPaceTest : testing::Test {
  // Returns the number of elements that enter.
  std::size_t fill() {
    std::size_t elements = 0;
    for (; pace.has_room(now); ++elements) pace.enter(1);
    return elements;
  }
  // The elements in flight after many rounds, in each of which so many finish.
  std::size_t in_flight_at(std::size_t finished, milliseconds round) {
    std::size_t in_flight = fill();
    for (int i = 0; i < 1000; ++i) {
      const std::size_t leaving = std::min(finished, in_flight);
      pace.leave(leaving, now += round);
      in_flight = in_flight - leaving + fill();
    }
    return in_flight;
  }

  SnapshotPace::TimePoint now{std::chrono::hours(1)};
  SnapshotPace pace{milliseconds(200), 0, 4};
};

TEST_F(SnapshotPaceTest, BeginsWithTwoTasksForEachThread) {
  EXPECT_EQ(fill(), 8U);
  EXPECT_FALSE(pace.had_room());
  pace = {milliseconds(200), 10, 4};
  EXPECT_EQ(fill(), 80U);
}

TEST_F(SnapshotPaceTest, KeepsThreadsBusyWithTasksThatAreLongerThanAPeriod) {
  EXPECT_EQ(in_flight_at(4, milliseconds(5000)), 8U);
}

TEST_F(SnapshotPaceTest, AdmitsTheWorkOfOnePeriod) {
  const std::size_t in_flight = in_flight_at(4, milliseconds(10));
  EXPECT_GE(in_flight, 60U);
  EXPECT_LE(in_flight, 80U);
}

TEST_F(SnapshotPaceTest, DoublesWithEachRoundTripOfQuickTasksEvenIfThePeriodIsShort) {
  pace = {milliseconds(1), 0, 4};
  for (int round = 0; round < 12; ++round) pace.leave(fill(), now += milliseconds(2));
  EXPECT_EQ(fill(), 16'384U);
}

TEST_F(SnapshotPaceTest, ForgetsQuickTasksAfterAPause) {
  for (int round = 0; round < 12; ++round) pace.leave(fill(), now);
  now += milliseconds(400);
  EXPECT_EQ(fill(), 8U);
}

TEST_F(SnapshotPaceTest, FollowsTheNumberOfThreads) {
  pace = {milliseconds(200), 0, 0};
  EXPECT_EQ(fill(), 2U);
  pace.look({.threads = 4, .tasks = 2}, now);
  EXPECT_EQ(fill(), 6U);
}

TEST_F(SnapshotPaceTest, StopsCountingElementsWithoutATaskIfThreadsAreIdle) {
  fill();
  pace.look({.threads = 4, .tasks = 4}, now);
  EXPECT_EQ(fill(), 0U);
  pace.look({.threads = 4, .tasks = 3}, now);
  EXPECT_EQ(fill(), 5U);
  pace.leave(5, now);
  EXPECT_EQ(fill(), 0U) << "they do not count twice";
}

TEST_F(SnapshotPaceTest, CountsElementsThatWaitForASerialTask) {
  fill();
  pace.look({.threads = 4, .tasks = 1, .serial_tasks = 1}, now);
  EXPECT_EQ(fill(), 0U);
}

TEST_F(SnapshotPaceTest, IgnoresElementsThatHaveEnteredBeforeIt) {
  pace.leave(100, now);
  EXPECT_EQ(fill(), 8U);
}

}  // namespace
}  // namespace penstock::client
