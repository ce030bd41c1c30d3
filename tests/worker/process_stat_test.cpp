#include "worker/system/process_stat.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <ctime>

namespace penstock::worker {
namespace {

void use_some_cpu_time() {
  const std::clock_t end = std::clock() + CLOCKS_PER_SEC / 200;
  while (std::clock() < end) {
  }
}

TEST(UsageMeter, RepeatsARecentSampleAndThenMeasuresAgain) {
  const UsageMeter::TimePoint begin{};
  UsageMeter meter(begin);
  const UsageMeter::Sample first = meter.sample(begin);
  EXPECT_GT(first.resident, 0U);
  EXPECT_EQ(first.cpu, 0);
  use_some_cpu_time();
  EXPECT_EQ(meter.sample(begin + UsageMeter::kRecent / 2).cpu, 0);
  EXPECT_GT(meter.sample(begin + UsageMeter::kRecent).cpu, 0);
}

}  // namespace
}  // namespace penstock::worker
