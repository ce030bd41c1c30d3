// Tests the calls that wait together, and the limit on their repeated warnings.
#include "runtime/files/parallel_calls.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <latch>
#include <stdexcept>
#include <thread>
#include <vector>

#include "penstock/detail/warning_limit.hpp"

namespace penstock::detail {
namespace {

using namespace std::chrono_literals;

TEST(ParallelCalls, MakeEachCallOnceAndWaitTogether) {
  std::vector<std::atomic<int>> calls(100);
  std::latch together(4);
  for_each_in_parallel(calls.size(), 4, [&](std::size_t index) {
    if (index < 4) together.arrive_and_wait();
    ++calls[index];
  });
  for (const std::atomic<int>& each : calls) EXPECT_EQ(each, 1);
}

TEST(ParallelCalls, StayOnTheThreadOfTheCallerIfOnlyOneIsAllowed) {
  std::vector<std::thread::id> threads;
  for_each_in_parallel(3, 1, [&](std::size_t) { threads.push_back(std::this_thread::get_id()); });
  EXPECT_EQ(threads, std::vector(3, std::this_thread::get_id()));
}

TEST(ParallelCalls, ThrowTheFirstErrorAndStopTheOtherCalls) {
  std::atomic<int> calls = 0;
  std::latch together(2);
  const auto each = [&](std::size_t index, const std::stop_token& stop) {
    ++calls;
    together.arrive_and_wait();
    if (index == 0) throw std::range_error("first");
    pause_for(1h, stop);
    throw std::length_error("stopped");
  };
  EXPECT_THROW(for_each_in_parallel(100, 2, {}, each), std::range_error);
  EXPECT_EQ(calls, 2);
}

TEST(ParallelCalls, PassOnTheStopOfTheirCaller) {
  std::stop_source caller;
  std::atomic<int> stopped = 0;
  for_each_in_parallel(2, 2, caller.get_token(), [&](std::size_t index, const std::stop_token& stop) {
    if (index == 0) caller.request_stop();
    pause_for(1h, stop);
    stopped += stop.stop_requested() ? 1 : 0;
  });
  EXPECT_EQ(stopped, 2);
}

TEST(LimitOfWarnings, AllowsOneInEachInterval) {
  const WarningLimit::Time start;
  WarningLimit limit(1min);
  EXPECT_FALSE(limit.reset());
  EXPECT_TRUE(limit.allows(start));
  EXPECT_FALSE(limit.allows(start + 59s));
  EXPECT_TRUE(limit.allows(start + 60s));
  EXPECT_TRUE(limit.reset());
  EXPECT_TRUE(limit.allows(start + 61s));
  limit.delay_until(start + 1h);
  EXPECT_FALSE(limit.allows(start + 59min));
}

TEST(LimitOfWarnings, AllowsOnlyOneOfManyThreads) {
  WarningLimit limit(1min);
  std::atomic<int> allowed = 0;
  for_each_in_parallel(1000, 8, [&](std::size_t) { allowed += limit.allows({}) ? 1 : 0; });
  EXPECT_EQ(allowed, 1);
}

}  // namespace
}  // namespace penstock::detail
