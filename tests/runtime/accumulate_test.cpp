#include <map>

#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::Pair;

int add(int a, int b) { return a + b; }

TEST(Accumulate, WithoutStartTheFirstElementIsTheStateAndIsEmitted) {
  Stream<int> source;
  int calls = 0;
  auto out = source
                 .accumulate([&calls](int a, int b) {
                   ++calls;
                   return a + b;
                 })
                 .sink_to_vector();
  for (int x = 1; x <= 4; ++x) source.emit(x);
  EXPECT_THAT(out.values(), ElementsAre(1, 3, 6, 10));
  EXPECT_EQ(calls, 3);
}

TEST(Accumulate, WithStartCallsTheFunctionForTheFirstElementToo) {
  Stream<int> source;
  auto out = source.accumulate(add, 100).sink_to_vector();
  source.emit(1);
  source.emit(2);
  EXPECT_THAT(out.values(), ElementsAre(101, 103));
}

TEST(Accumulate, TheStateMayBeOfAnotherType) {
  Stream<int> source;
  auto out = source.accumulate([](const std::string& s, int x) { return s + std::to_string(x); }, std::string("="))
                 .sink_to_vector();
  source.emit(1);
  source.emit(2);
  EXPECT_THAT(out.values(), ElementsAre("=1", "=12"));
}

TEST(Accumulate, ALiteralStartsAStateOfTheTypeThatTheFunctionReturns) {
  Stream<std::size_t> sizes;
  auto sums = sizes.accumulate(std::plus<>(), 0).sink_to_vector();
  auto pairs = sizes.accumulate(std::plus<>(), 0, with_state).sink_to_vector();
  auto outputs =
      sizes.accumulate([](std::size_t sum, std::size_t x) { return std::pair(sum + x, sum); }, 0, returns_state)
          .sink_to_vector();
  auto by_key = sizes.keyed_accumulate([](std::size_t) { return 'k'; }, std::plus<>(), 0).sink_to_vector();
  const std::size_t large = std::size_t{1} << 40;
  sizes.emit(large);
  sizes.emit(1);
  EXPECT_THAT(sums.values(), ElementsAre(large, large + 1));
  EXPECT_THAT(pairs.values(), ElementsAre(std::pair(large, large), std::pair(large + 1, large + 1)));
  EXPECT_THAT(outputs.values(), ElementsAre(0u, large));
  EXPECT_THAT(by_key.values(), ElementsAre(std::pair('k', large), std::pair('k', large + 1)));

  Stream<std::string> words;
  auto texts = words.accumulate(std::plus<>(), "").sink_to_vector();
  words.emit("a");
  words.emit("b");
  EXPECT_THAT(texts.values(), ElementsAre("a", "ab"));
}

TEST(Accumulate, TakesIntegersThatFitIntoTheState) {
  Stream<std::string> words;
  const auto add_size = [](auto sum, const std::string& word) { return sum + word.size(); };
  auto signed_sums = words.accumulate(add_size, 0L).sink_to_vector();
  const auto any_size = [](bool any, const std::string& word) { return any | word.size(); };
  auto any = words.accumulate(any_size, false).sink_to_vector();
  words.emit("four");
  EXPECT_THAT(signed_sums.values(), ElementsAre(4));
  EXPECT_THAT(any.values(), ElementsAre(true));
}

TEST(Accumulate, KeepsASmallerStateTypeThatWasChosenExplicitly) {
  Stream<int> source;
  auto bytes = source.accumulate([](std::uint8_t sum, int x) { return sum + x; }, std::uint8_t{250}).sink_to_vector();
  static_assert(std::is_same_v<std::remove_cvref_t<decltype(bytes.values())>, std::vector<std::uint8_t>>);
  source.emit(10);
  EXPECT_THAT(bytes.values(), ElementsAre(4));
}

TEST(Accumulate, ReturnsStateEmitsTheOutputOnly) {
  Stream<int> source;
  auto out = source.accumulate([](int last, int x) { return std::pair(x, std::to_string(x - last)); }, 0, returns_state)
                 .sink_to_vector();
  source.emit(3);
  source.emit(10);
  EXPECT_THAT(out.values(), ElementsAre("3", "7"));
}

TEST(Accumulate, ReturnsStateNeedsNoStartValue) {
  Stream<int> source;
  const auto half = [](int sum, int x) { return std::pair(sum + x, (sum + x) / 2.0); };
  auto halves = source.accumulate(half, returns_state).sink_to_vector();
  auto both = source.accumulate(half, returns_state, with_state).sink_to_vector();
  for (int x : {1, 2, 4}) source.emit(x);
  EXPECT_THAT(halves.values(), ElementsAre(1, 1.5, 3.5)) << "the first element is emitted as it is";
  EXPECT_THAT(both.values(), ElementsAre(Pair(1, 1), Pair(3, 1.5), Pair(7, 3.5)));
}

TEST(Accumulate, WithStateNeedsNoStartValue) {
  Stream<int> source;
  auto sums = source.accumulate(add, with_state).sink_to_vector();
  auto in_place = source.accumulate([](int& sum, int x) { sum += x; }, with_state).sink_to_vector();
  for (int x : {1, 2}) source.emit(x);
  EXPECT_THAT(sums.values(), ElementsAre(std::pair(1, 1), std::pair(3, 3)));
  EXPECT_EQ(in_place.values(), sums.values());
}

TEST(Accumulate, PassesExtraArgumentsToItsFunction) {
  Stream<int> source;
  const auto weighted = [](int sum, int x, int weight) { return sum + weight * x; };
  const auto named = [](int sum, int x, const std::string& unit) {
    return std::pair(sum + x, std::to_string(x) + unit);
  };
  auto sums = source.accumulate(weighted, 100, 10).sink_to_vector();
  auto without_start = source.accumulate(weighted, with_state, 10).sink_to_vector();
  auto texts = source.accumulate(named, 0, returns_state, " m").sink_to_vector();
  auto scanned = source.scan(weighted, 0, 2).sink_to_vector();
  for (int x : {1, 2}) source.emit(x);
  EXPECT_THAT(sums.values(), ElementsAre(110, 130));
  EXPECT_THAT(without_start.values(), ElementsAre(std::pair(1, 1), std::pair(21, 21)));
  EXPECT_THAT(texts.values(), ElementsAre("1 m", "2 m"));
  EXPECT_THAT(scanned.values(), ElementsAre(2, 6));
}

TEST(Accumulate, MayChangeItsStateInPlace) {
  Stream<std::string> source;
  using Counts = std::map<std::string, int>;
  auto out =
      source.accumulate([](Counts& counts, const std::string& word) { ++counts[word]; }, Counts{}).sink_to_vector();
  source.emit("a");
  source.emit("b");
  source.emit("a");
  EXPECT_EQ(out.values().back(), (Counts{{"a", 2}, {"b", 1}}));
  EXPECT_EQ(out.values().front(), (Counts{{"a", 1}}));
}

TEST(Accumulate, DoesNotCopyAStateThatNoNodeStores) {
  struct Sum {
    Sum() = default;
    Sum(const Sum& other) : total(other.total), copies(other.copies) { ++*copies; }
    Sum(Sum&&) = default;
    std::vector<int> total{0};
    std::shared_ptr<int> copies = std::make_shared<int>(0);
  };
  Stream<int> source;
  int last = 0;
  const Sum start;
  source.accumulate([](Sum& sum, int x) { sum.total[0] += x; }, Sum(start)).sink([&last](const Sum& sum) {
    last = sum.total[0];
  });
  const int before = *start.copies;
  source.emit(1);
  source.emit(2);
  EXPECT_EQ(last, 3);
  EXPECT_EQ(*start.copies, before);
}

TEST(Accumulate, KeepsItsStateWhenTheFunctionThrows) {
  Stream<int> source;
  const auto positive = [](int a, int b) {
    if (b < 0) throw std::runtime_error("negative");
    return a + b;
  };
  auto sums = source.accumulate(positive).sink_to_vector();
  auto pairs = source.accumulate([positive](int a, int b) { return std::pair(positive(a, b), a); }, 0, returns_state)
                   .sink_to_vector();
  source.emit(1);
  EXPECT_THROW(source.emit(-1), std::runtime_error);
  source.emit(2);
  EXPECT_THAT(sums.values(), ElementsAre(1, 3));
  EXPECT_THAT(pairs.values(), ElementsAre(0, 1));
}

TEST(Accumulate, InACycleEachBranchSeesEveryStateOnce) {
  Stream<int> source;
  auto total = source.accumulate(add);
  total.filter([](int x) { return x < 5; }).map([](int) { return 1; }).connect(source);
  std::vector<int> seen;
  total.sink([&seen](int x) { seen.push_back(x); });
  source.emit(1);
  EXPECT_THAT(seen, ElementsAre(1, 2, 3, 4, 5));
  source.emit(1);
  EXPECT_EQ(seen.back(), 6);
}

TEST(Accumulate, InACycleAStateInPlaceStaysWhileItIsRead) {
  Stream<int> source;
  using Items = std::vector<int>;
  auto items = source.accumulate([](Items& all, int x) { all.push_back(x); }, Items{});
  items.sink([&source](const Items& all) {
    if (all.size() < 4) source.emit(all.back() + 1);
  });
  auto out = items.sink_to_vector();
  source.emit(1);
  EXPECT_THAT(out.values(),
              ElementsAre(ElementsAre(1, 2, 3, 4), ElementsAre(1, 2, 3), ElementsAre(1, 2), ElementsAre(1)));
}

TEST(Accumulate, WithStateEmitsTheStateBesideTheOutput) {
  Stream<int> source;
  auto out = source
                 .accumulate([](int last, int x) { return std::pair(x, std::to_string(x - last)); }, 0, returns_state,
                             with_state)
                 .sink_to_vector();
  source.emit(3);
  source.emit(10);
  EXPECT_THAT(out.values(), ElementsAre(std::pair(3, "3"), std::pair(10, "7")));
}

TEST(Accumulate, WithStateAloneEmitsTheStateTwice) {
  Stream<int> source;
  auto sums = source.accumulate(add, 1, with_state).sink_to_vector();
  auto in_place = source.scan([](int& sum, int x) { sum += x; }, 1, with_state).sink_to_vector();
  source.emit(2);
  source.emit(3);
  EXPECT_THAT(sums.values(), ElementsAre(std::pair(3, 3), std::pair(6, 6)));
  EXPECT_EQ(in_place.values(), sums.values());
}

}  // namespace
}  // namespace penstock
