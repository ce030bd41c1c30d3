#include "proto/link/recent_senders.hpp"

#include <gtest/gtest.h>

#include <array>

namespace penstock::proto_link {
namespace {

TEST(RecentSenders, DisplaceEachOtherOnlyIfTheyAreMany) {
  RecentSenders senders;
  const std::array<char, RecentSenders::kFew> few{};
  for (int round = 0; round < 3; ++round) {
    for (const char& sender : few) EXPECT_FALSE(senders.displaces_another(&sender));
  }
  const char another = 0;
  EXPECT_TRUE(senders.displaces_another(&another));
  EXPECT_FALSE(senders.displaces_another(&another));
  EXPECT_TRUE(senders.displaces_another(few.data()));
}

}  // namespace
}  // namespace penstock::proto_link
