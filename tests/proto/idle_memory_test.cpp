#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>

#include "proto/values/shared_bytes.hpp"
#include "tests/support/deadline.hpp"

namespace penstock::proto_values {
namespace {

TEST(IdleMemory, IsFreedAfterAMoment) {
  for (int round = 0; round < 2; ++round) {
    const auto made = SharedBytes::make(std::string(100'000, 'x'));
    ASSERT_TRUE(made.ok() && read_shared((*made)->location(), 100'000).ok());
  }
  EXPECT_GT(shared_usage().idle, 0u);
  for (int i = 0; i < 10 * kDeadline.count() && shared_usage().idle + shared_usage().mappings > 0; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  EXPECT_EQ(shared_usage().idle, 0u);
  EXPECT_EQ(shared_usage().mappings, 0u);
}

}  // namespace
}  // namespace penstock::proto_values
