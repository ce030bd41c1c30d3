// Handles are returned by value, so they may be created from temporaries.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <type_traits>
#include <utility>

#include "penstock/runtime.hpp"
#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using penstock::matchers::ElementsAre;

// Whether named() and on_error() return the same type of handle: a reference for a variable, otherwise a value.
template <class Handle>
constexpr bool kKeepsItsType =
    std::is_same_v<decltype(std::declval<Handle>().named("")), Handle> &&
    std::is_same_v<decltype(std::declval<Handle&>().named("")), Handle&> &&
    std::is_same_v<decltype(std::declval<const Handle&>().named("")), Handle> &&
    std::is_same_v<decltype(std::declval<Handle>().on_error(ErrorPolicy::skip())), Handle> &&
    std::is_same_v<decltype(std::declval<Handle&>().on_error(ErrorPolicy::skip())), Handle&> &&
    std::is_same_v<decltype(std::declval<const Handle&>().on_error(ErrorPolicy::skip())), Handle>;

static_assert(kKeepsItsType<Stream<int>>);
static_assert(kKeepsItsType<Source<int>>);
static_assert(kKeepsItsType<Collected<int>>);
static_assert(kKeepsItsType<Sink>);
static_assert(kKeepsItsType<VectorSink<int>>);
static_assert(std::is_same_v<decltype(std::declval<const Stream<int>&>().gather()), Stream<int>>);

int add_one(int x) { return x + 1; }

TEST(Handle, StaysValidWhenItWasMadeOfATemporary) {
  const Stream<int> source;
  const auto& gathered = source.map(add_one).gather();
  const auto& named = source.map(add_one).named("increment");
  auto&& careful = source.map(add_one).on_error(ErrorPolicy::skip());
  const auto& all = gathered.union_with(named, careful).sink_to_vector().named("all").on_error(ErrorPolicy::raise());
  source.emit(1);
  EXPECT_EQ(named.name(), "increment");
  EXPECT_EQ(all.name(), "all");
  EXPECT_THAT(all.values(), ElementsAre(2, 2, 2));
}

TEST(Handle, IsTheSameNodeUnderItsNewName) {
  Stream<int> source;
  const auto renamed = source.named("numbers");
  EXPECT_EQ(renamed, source);
  EXPECT_EQ(source.name(), "numbers");
}

TEST(Handle, KeepsItsTypeWhenItIsNamed) {
  const auto numbers = from_iterable(std::vector{1, 2, 3}).named("numbers");
  const auto batches = numbers.collect().named("batches");
  const auto all = batches.sink_to_vector();
  batches.flush();
  numbers.start();
  EXPECT_THAT(all.values(), ElementsAre(IsEmpty(), ElementsAre(1, 2, 3)));
}

}  // namespace
}  // namespace penstock
