// Tests how shards notice that they have the same keys.
#include "runtime/state/key_samples.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "runtime/state/node_changes.hpp"

namespace penstock::detail {
namespace {

std::vector<NodeChanges> snapshot_with_keys(const char* node, int first, int end) {
  std::vector<NodeChanges> nodes(2);
  nodes[1].key_sample.node = node;
  for (int key = first; key < end; ++key) nodes[1].key_sample.add(std::to_string(key));
  return nodes;
}

TEST(KeySamples, FindSharedKeysOfTheSameNodeAlsoAfterTheyHaveStoppedChanging) {
  KeySamples own;
  own.update(snapshot_with_keys("sum", 0, 50'000));
  EXPECT_EQ(std::ranges::count(own.update(snapshot_with_keys("sum", 0, 10)), ' '), 32);
  own.compare(1, KeySamples().update(snapshot_with_keys("sum", 50'000, 100'000)));
  own.compare(2, KeySamples().update(snapshot_with_keys("other", 0, 50'000)));
  own.compare(3, "no numbers");
  EXPECT_EQ(own.finding(), "");
  own.compare(4, KeySamples().update(snapshot_with_keys("sum", 40'000, 90'000)));
  EXPECT_THAT(own.finding(), ::testing::StartsWith("'sum' has keys that shard 4 has too"));
}

TEST(KeySamples, NameTheExchangeThatHasAnotherKey) {
  std::vector<NodeChanges> nodes = snapshot_with_keys("sum", 0, 1);
  nodes[1].key_sample.exchanges = "the exchange 'by_shop'";
  KeySamples own;
  own.compare(1, own.update(nodes));
  EXPECT_THAT(own.finding(), ::testing::HasSubstr("give the exchange 'by_shop' the key of that node"));
}

TEST(KeySamples, KeepTheirStoredFormat) {
  EXPECT_EQ(KeySamples().update(snapshot_with_keys("sum", 0, 1)), "2434490041358024240 ");
}

}  // namespace
}  // namespace penstock::detail
