#include "worker/core/memory_gate.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

namespace penstock::worker {
namespace {

class MemoryGateTest : public ::testing::Test {
 protected:
  // The sizes are in MiB, and there is one process.
  std::optional<std::uint64_t> room(std::uint64_t size, std::uint64_t available, std::uint64_t limit = 0) {
    return gate_.room({size << 20U, size << 20U, available << 20U, limit << 20U}, gate_.due());
  }

  MemoryGate gate_{MemoryGate::TimePoint()};
};

TEST_F(MemoryGateTest, WaitsUntilAProcessHasItsSize) {
  EXPECT_EQ(room(10, 1000), std::nullopt);
  EXPECT_EQ(room(300, 710), std::nullopt);
  EXPECT_EQ(room(300, 710), 3U);
}

TEST_F(MemoryGateTest, KeepsAllProcessesTogetherWithinTheLimit) {
  room(100, 10'000, 250);
  EXPECT_EQ(room(100, 10'000, 250), 2U);
}

TEST_F(MemoryGateTest, RemembersAPeak) {
  room(400, 1000);
  EXPECT_EQ(room(10, 1000), 2U);
}

TEST_F(MemoryGateTest, ExpectsTwiceTheSizeOfAProcessThatKeepsGrowing) {
  std::uint64_t size = 2;
  while (gate_.due() < MemoryGate::TimePoint() + MemoryGate::kPatience)
    ASSERT_EQ(room(size += 2, 10'000), std::nullopt);
  EXPECT_EQ(room(1000, 10'000), 5U);
}

}  // namespace
}  // namespace penstock::worker
