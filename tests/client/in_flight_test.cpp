#include "client/core/in_flight.hpp"

#include <gtest/gtest.h>

namespace penstock::client {
namespace {

using std::chrono::microseconds;
using std::chrono::seconds;

TEST(InFlight, LetsInAsManyElementsAsItWasSetTo) {
  InFlight in_flight({.elements = 2});
  in_flight.take(1);
  EXPECT_TRUE(in_flight.has_room(1));
  in_flight.take(1);
  EXPECT_FALSE(in_flight.has_room(1));
  in_flight.release(1);
  EXPECT_TRUE(in_flight.has_room(1));
}

TEST(InFlight, SuitsBlocksOnlyForQuickFunctionsWithSmallResultsAndWithoutAFixedLimit) {
  const auto suits = [](InFlightLimits limits, microseconds run, std::size_t bytes) {
    InFlight in_flight(limits);
    EXPECT_FALSE(in_flight.suits_blocks());
    in_flight.observe(run, bytes, 2);
    return in_flight.suits_blocks();
  };
  EXPECT_TRUE(suits({}, microseconds(1), 100));
  EXPECT_FALSE(suits({}, microseconds(50), 100));
  EXPECT_FALSE(suits({}, microseconds(1), 10'000));
  EXPECT_FALSE(suits({.elements = 100'000}, microseconds(1), 100));
  EXPECT_FALSE(suits({.bytes = 1 << 20}, microseconds(1), 100));
}

TEST(InFlight, CountsBytesToo) {
  InFlight in_flight({.elements = 100, .bytes = 10});
  in_flight.take(6);
  EXPECT_TRUE(in_flight.has_room(4));
  EXPECT_FALSE(in_flight.has_room(5));
}

TEST(InFlight, LetsOneElementPassThatIsLargerThanAllItsBytes) {
  InFlight in_flight({.elements = 100, .bytes = 10});
  EXPECT_TRUE(in_flight.has_room(1000));
  in_flight.take(1000);
  EXPECT_FALSE(in_flight.has_room(1));
}

TEST(InFlight, GrowsForShortTasksAndStaysBounded) {
  InFlight in_flight({});
  for (int i = 0; i < 100; ++i) in_flight.observe(std::chrono::nanoseconds(100), 8, 8);
  EXPECT_EQ(in_flight.capacity(), InFlight::kMost);
}

TEST(InFlight, StaysSmallForLongTasksButKeepsEveryThreadBusy) {
  InFlight in_flight({});
  in_flight.observe(seconds(1), 8, 8);
  EXPECT_EQ(in_flight.capacity(), 8 * InFlight::kPerThread);
}

TEST(InFlight, FollowsAChangeOfTheTasks) {
  InFlight in_flight({});
  in_flight.observe(seconds(1), 8, 4);
  const auto before = in_flight.capacity();
  for (int i = 0; i < 400; ++i) in_flight.observe(microseconds(10), 8, 4);
  EXPECT_GT(in_flight.capacity(), 10 * before);
}

TEST(InFlight, AFixedLimitReplacesTheAdaptiveOne) {
  InFlight in_flight({});
  in_flight.observe(microseconds(1), 8, 4);
  in_flight.set_elements(3);
  EXPECT_EQ(in_flight.capacity(), 3u);
}

TEST(InFlight, CountsTheExpectedSizeOfResults) {
  InFlight in_flight({.elements = 1000, .bytes = 1 << 20});
  EXPECT_EQ(in_flight.capacity(), 1000u);
  in_flight.observe(seconds(1), 64 << 10, 1);
  EXPECT_EQ(in_flight.capacity(), 16u);
  for (int i = 0; i < 200; ++i) in_flight.observe(seconds(1), 100 << 20, 1);
  EXPECT_EQ(in_flight.capacity(), 1u) << "one element is always allowed";
  for (int i = 0; i < 1000; ++i) in_flight.observe(seconds(1), 8, 1);
  EXPECT_EQ(in_flight.capacity(), 1000u);
}

TEST(InFlight, MayHaveAnUpperBound) {
  InFlight in_flight({.elements = 1000});
  in_flight.set_most(100);
  EXPECT_EQ(in_flight.capacity(), 100u);
  in_flight.set_elements(50);
  EXPECT_EQ(in_flight.capacity(), 50u);
}

}  // namespace
}  // namespace penstock::client
