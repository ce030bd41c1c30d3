#include <memory>
#include <ranges>

#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

bool has_reached_three(int x) { return x >= 3; }

TEST(TakeUntil, PassesTheLastElementFlushesAndStopsTheSource) {
  const auto numbers = from_iterable(std::views::iota(1));
  const auto out = numbers.take_until(has_reached_three).partition(2).sink_to_vector();
  numbers.start();
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(1, 2), ElementsAre(3)));
}

TEST(TakeUntil, DropsLaterElementsWithoutAskingAndLeavesOtherBranchesAlone) {
  const Stream<int> source;
  int calls = 0;
  const auto first = source.take_until([&calls](int x, int last) { return ++calls, x == last; }, 2).sink_to_vector();
  const auto all = source.sink_to_vector();
  for (const int x : {1, 2, 3, 2}) source.emit(x);
  EXPECT_THAT(first.values(), ElementsAre(1, 2));
  EXPECT_THAT(all.values(), ElementsAre(1, 2, 3, 2));
  EXPECT_EQ(calls, 2);
}

TEST(TakeUntil, ContinuesAfterAPredicateThatThrowsAndEndsWithItsInput) {
  const Stream<int> source;
  const auto fails = +[](int x) { return x == 1 ? throw std::runtime_error("bad") : false; };
  const auto out = source.take_until(fails).partition(5).sink_to_vector();
  EXPECT_THROW(source.emit(1), std::runtime_error);
  source.emit(2);
  source.close();
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(2)));
}

TEST(TakeUntil, EndsACycle) {
  const Stream<int> source;
  const auto taken = source.take_until(has_reached_three);
  taken.map([](int x) { return x + 1; }).connect(source);
  const auto out = taken.partition(5).sink_to_vector();
  source.emit(1);
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(1, 2, 3)));
}

TEST(TakeUntil, EndsAfterAllElementsIfASinkEmits) {
  const Stream<int> source;
  const auto taken = source.take_until(has_reached_three);
  taken.sink([&source](int x) { source.emit(x + 1); });
  const auto out = taken.partition(5).sink_to_vector();
  source.emit(1);
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(3, 2, 1)));
}

TEST(TakeUntil, PassesElementsThatCannotBeCopied) {
  const Stream<std::unique_ptr<int>> source;
  int sum = 0;
  source.take_until([](const auto& x) { return *x == 2; }).sink([&sum](std::unique_ptr<int> x) { sum += *x; });
  for (const int x : {1, 2, 3}) source.emit(std::make_unique<int>(x));
  EXPECT_EQ(sum, 3);
}

}  // namespace
}  // namespace penstock
