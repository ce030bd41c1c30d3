// Tests the warning of a debounce() whose input waits at the in-flight limit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/client/door.hpp"
#include "tests/client/local_cluster_case.hpp"
#include "tests/support/logged_problems.hpp"

namespace penstock {
namespace {

struct DistributedDebounce : LocalClusterCase {
  static constexpr std::chrono::milliseconds kQuiet{5};

  // On a busy machine, a burst may have pauses of its own. So this function sends bursts until one causes a warning.
  void expect_one_warning() const {
    const LoggedProblems log;
    const auto send_burst = [&] {
      for (int x = 0; x < 5; ++x) bursts.emit(x);
      bursts.drain();
      return !log.text.empty();
    };
    ASSERT_TRUE(becomes_true(send_burst));
    const std::string warning = log.text;
    EXPECT_THAT(warning, testing::HasSubstr("waits at the in-flight limit. Raise max_in_flight"));
    send_burst();
    EXPECT_EQ(log.text, warning);
  }

  Stream<int> bursts;
};

TEST_F(DistributedDebounce, WarnsIfItsElementTakesTheOnlySlot) {
  bursts.scatter(client, {.max_in_flight = 1}).debounce(kQuiet).gather().sink([](int) {});
  expect_one_warning();
}

TEST_F(DistributedDebounce, WarnsIfItsElementTakesAllBytes) {
  bursts.scatter(client, {.max_in_flight_bytes = 1}).map(uneven).debounce(kQuiet).gather().sink([](int) {});
  expect_one_warning();
}

TEST_F(DistributedDebounce, WarnsIfALaterBufferHasLoweredTheLimit) {
  bursts.scatter(client).map(uneven).debounce(kQuiet).buffer(1).gather().sink([](int) {});
  expect_one_warning();
}

TEST_F(DistributedDebounce, DoesNotWarnIfTheLimitHasRoomForTheBurst) {
  const LoggedProblems log;
  const auto last = bursts.scatter(client, {.max_in_flight = 2}).debounce(kQuiet).gather().sink_to_vector();
  for (int x = 0; x < 2; ++x) bursts.emit(x);
  bursts.drain();
  EXPECT_EQ(last.values().back(), 1);
  EXPECT_EQ(log.text, "");
}

TEST_F(DistributedDebounce, DoesNotWarnIfASlowFunctionEndsTheBurst) {
  const LoggedProblems log;
  const Door door;
  const auto slow_after_first = [](int x, const std::string& name) { return x == 0 ? x : when_open(x, name); };
  const auto results = bursts.scatter(client, {.max_in_flight = 3}).map(slow_after_first, door.name());
  const auto last = results.slice(0).debounce(10 * kQuiet).gather().sink_to_vector();
  // The fourth element gets its slot only after the first has left the debounce().
  for (int x = 0; x < 4; ++x) bursts.emit(x);
  door.open();
  bursts.drain();
  EXPECT_EQ(last.values().front(), 0);
  EXPECT_EQ(last.values().back(), 3);
  EXPECT_EQ(log.text, "");
}

}  // namespace
}  // namespace penstock
