// The orders of gather(): by completion, and in order for each key.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <stdexcept>
#include <thread>

#include "tests/client/door.hpp"
#include "tests/client/local_cluster_case.hpp"
#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using penstock::matchers::ElementsAre;
using testing::SizeIs;

struct GatherOrder : LocalClusterCase {};

// The first element waits until the test opens the door.
int first_is_late(int x, const std::string& door) { return x == 1 && !wait_at(door) ? 0 : x; }

TEST_F(GatherOrder, GathersInTheOrderOfCompletion) {
  const Door door;
  std::vector<int> out;
  scattered.map(first_is_late, door.name()).gather({.order = Order::kCompletion}).sink([&](int x) {
    out.push_back(x);
    if (out.size() == 9) door.open();
  });
  emit(1, 10);
  source.close();
  ASSERT_THAT(out, SizeIs(10));
  EXPECT_EQ(out.back(), 1);
}

TEST_F(GatherOrder, GathersElementsOfOneKeyInOrder) {
  const Door door;
  std::vector<int> out;
  source.scatter_by([](int x) { return x % 2; }, client)
      .map(first_is_late, door.name())
      .gather({.order = Order::kKey})
      .sink([&](int x) {
        out.push_back(x);
        if (out.size() == 3) door.open();
      });
  emit(1, 6);
  source.close();
  // All even numbers arrive while the first odd one runs. The other odd numbers follow it.
  EXPECT_THAT(out, ElementsAre(2, 4, 6, 1, 3, 5));
}

TEST_F(GatherOrder, KeepsTheOrderOfKeysIfElementsFailOrAreDropped) {
  auto out = source.scatter_by([](int x) { return x % 10; }, client)
                 .map(uneven)
                 .filter([](int x) { return x % 3 != 0; })
                 .map([](int x) {
                   if (x % 7 == 0) throw std::runtime_error("seven");
                   return x;
                 })
                 .gather({.order = Order::kKey})
                 .on_error(ErrorPolicy::skip())
                 .sink_to_vector();
  emit(1, 500);
  source.drain();
  std::map<int, int> last;
  for (const int x : out.values()) {
    EXPECT_GT(x, last[x % 10]);
    last[x % 10] = x;
  }
  EXPECT_THAT(out.values(), SizeIs(286));
}

TEST_F(GatherOrder, ByCompletionDeliversDuplicatesToo) {
  auto common = scattered.map(uneven);
  auto out = common.union_with(common.slice(0)).gather({.order = Order::kCompletion}).sink_to_vector();
  emit(1, 4);
  source.drain();
  EXPECT_THAT(out.values(), testing::UnorderedElementsAre(1, 1, 2, 2, 3, 3, 4, 4));
}

}  // namespace
}  // namespace penstock
