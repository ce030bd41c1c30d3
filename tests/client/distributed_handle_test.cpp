// Functions of distributed streams return handles by value, so the result of a call on a temporary stays valid.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <type_traits>
#include <utility>

#include "tests/client/local_cluster_case.hpp"
#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using penstock::matchers::ElementsAre;

template <class Handle>
constexpr bool kNamedKeepsItsType = std::is_same_v<decltype(std::declval<Handle>().named("")), Handle> &&
                                    std::is_same_v<decltype(std::declval<Handle&>().named("")), Handle&> &&
                                    std::is_same_v<decltype(std::declval<const Handle&>().named("")), Handle>;

using Numbers = DistributedStream<int>;
static_assert(kNamedKeepsItsType<Numbers>);
static_assert(kNamedKeepsItsType<DistributedCollected<int>>);
static_assert(kNamedKeepsItsType<Accumulated<int, int>>);
static_assert(std::is_same_v<decltype(std::declval<const Numbers&>().with({})), Numbers>);
static_assert(std::is_same_v<decltype(std::declval<const Numbers&>().buffer(1)), Numbers>);
static_assert(std::is_same_v<decltype(std::declval<const Numbers&>().gather()), Stream<int>>);
static_assert(std::is_same_v<decltype(std::declval<const Client&>().with({})), Client>);

struct DistributedHandle : LocalClusterCase {};

TEST_F(DistributedHandle, StaysValidWhenItWasMadeOfATemporary) {
  const auto add = [](int sum, int x) { return sum + x; };
  const auto& named = source.scatter().map([](int x) { return x + 1; }).named("increment");
  const auto& sums = named.accumulate(add, 0).named("sums");
  const auto& gathered = sums.gather().named("gathered");
  const auto& all = gathered.sink_to_vector().named("all");
  sums.reset(10);
  emit(1, 2);
  source.drain();
  EXPECT_EQ(named.name(), "increment");
  EXPECT_THAT(all.values(), ElementsAre(12, 15));
}

}  // namespace
}  // namespace penstock
