#include <map>

#include "tests/runtime/stream_support.hpp"
#include "tests/support/logged_problems.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::Pair;

struct Sale {
  std::string shop;
  int amount = 0;
};

int add_sale(int sum, const Sale& sale) { return sum + sale.amount; }

TEST(DefaultKeyOptions, EvictNoKey) {
  constexpr int kKeys = 70'000;
  const Stream<int> keys;
  int twice = 0;
  const auto note = [&](const auto& result) { twice += result.second == 2 ? 1 : 0; };
  const auto count = [](std::size_t sum, int /*key*/) { return sum + 1; };
  keys.window(5).by(std::identity()).count().sink(note);
  keys.keyed_accumulate(std::identity(), count, std::size_t{0}, {}).sink(note);
  for (int i = 0; i < 2 * kKeys; ++i) keys.emit(i % kKeys);
  EXPECT_EQ(twice, 2 * kKeys);
}

TEST(KeyedAccumulate, KeepsOneStateForEachKey) {
  Stream<Sale> source;
  auto out = source.keyed_accumulate(&Sale::shop, add_sale, 100).sink_to_vector();
  source.emit({"a", 1});
  source.emit({"b", 5});
  source.emit({"a", 2});
  EXPECT_THAT(out.values(), ElementsAre(std::pair("a", 101), std::pair("b", 105), std::pair("a", 103)));
}

TEST(KeyedAccumulate, ReturnsStateEmitsTheOutputOfEachKey) {
  Stream<Sale> source;
  const auto change = [](int before, const Sale& sale) { return std::pair(sale.amount, sale.amount - before); };
  auto changes = source.keyed_accumulate(&Sale::shop, change, 0, returns_state).sink_to_vector();
  auto both =
      source.keyed_accumulate(&Sale::shop, change, 0, {.max_keys = 1}, returns_state, with_state).sink_to_vector();
  for (const Sale& sale : {Sale{"a", 5}, Sale{"b", 2}, Sale{"a", 7}}) source.emit(sale);
  EXPECT_THAT(changes.values(), ElementsAre(std::pair("a", 5), std::pair("b", 2), std::pair("a", 2)));
  EXPECT_THAT(both.values(), ElementsAre(std::pair("a", std::pair(5, 5)), std::pair("b", std::pair(2, 2)),
                                         std::pair("a", std::pair(7, 7))));
}

TEST(KeyedAccumulate, PassesExtraArgumentsToItsFunction) {
  Stream<Sale> source;
  const auto taxed = [](double sum, const Sale& sale, double tax) { return sum + sale.amount * tax; };
  auto all = source.keyed_accumulate(&Sale::shop, taxed, 0.0, 1.5).sink_to_vector();
  auto few = source.keyed_accumulate(&Sale::shop, taxed, 0.0, {.max_keys = 1}, 2.0).sink_to_vector();
  source.emit({"a", 2});
  source.emit({"b", 4});
  source.emit({"a", 2});
  EXPECT_THAT(all.values(), ElementsAre(std::pair("a", 3), std::pair("b", 6), std::pair("a", 6)));
  EXPECT_THAT(few.values(), ElementsAre(std::pair("a", 4), std::pair("b", 8), std::pair("a", 4)));
}

TEST(KeyedAccumulate, AgreesWithATableForThousandsOfKeys) {
  Stream<unsigned> source;
  const auto key = [](unsigned x) { return x % 5000; };
  std::map<unsigned, long> expected;
  source
      .keyed_accumulate(
          key, [](long sum, unsigned x) { return sum + x; }, 0L)
      .sink([&](const std::pair<unsigned, long>& result) { EXPECT_EQ(result.second, expected[result.first]); });
  unsigned random = 1;
  for (int i = 0; i < 50'000; ++i) {
    random = random * 1'664'525U + 1'013'904'223U;
    const unsigned x = random >> 8;
    expected[key(x)] += x;
    source.emit(x);
  }
}

TEST(KeyedAccumulate, MayChangeItsStateInPlace) {
  Stream<Sale> source;
  using Amounts = std::vector<int>;
  const auto add_to = [](Amounts& all, const Sale& sale) { all.push_back(sale.amount); };
  auto out = source.keyed_accumulate(&Sale::shop, add_to, Amounts()).sink_to_vector();
  source.emit({"a", 1});
  source.emit({"b", 2});
  source.emit({"a", 3});
  EXPECT_THAT(out.values(),
              ElementsAre(Pair("a", ElementsAre(1)), Pair("b", ElementsAre(2)), Pair("a", ElementsAre(1, 3))));
}

TEST(KeyedAccumulate, DoesNotCopyAStateThatNoNodeStores) {
  Stream<int> source;
  const auto keep = [](ThrowsOnCopy& state, int x) { state.value += x; };
  int last = 0;
  source.keyed_accumulate([](int) { return 1; }, keep, ThrowsOnCopy(0))
      .sink([&last](const std::pair<int, ThrowsOnCopy>& result) { last = result.second.value; });
  source.emit(1);
  ThrowsOnCopy::copies_left = 1;
  EXPECT_NO_THROW(source.emit(2));
  ThrowsOnCopy::copies_left = 0;
  EXPECT_EQ(last, 3);
}

TEST(KeyedAccumulate, KeepsItsStateWhenAFunctionThrows) {
  Stream<int> source;
  const auto even = [](int x) {
    if (x > 10) throw std::runtime_error("too large");
    return x % 2 == 0;
  };
  const auto sum = [](int a, int b) {
    if (b < 0) throw std::runtime_error("negative");
    return a + b;
  };
  auto out = source.keyed_accumulate(even, sum, 0).sink_to_vector();
  source.emit(1);
  EXPECT_THROW(source.emit(11), std::runtime_error);
  EXPECT_THROW(source.emit(-1), std::runtime_error);
  source.emit(3);
  EXPECT_THAT(out.values(), ElementsAre(std::pair(false, 1), std::pair(false, 4)));
}

TEST(KeyedAccumulate, ForgetsTheKeyThatWasNotUsedForTheLongestTime) {
  Stream<Sale> source;
  auto out = source.keyed_accumulate(&Sale::shop, add_sale, 0, {.max_keys = 2}).sink_to_vector();
  for (const char* shop : {"a", "b", "a", "c", "a", "b"}) source.emit({shop, 1});
  EXPECT_THAT(out.values(), ElementsAre(std::pair("a", 1), std::pair("b", 1), std::pair("a", 2), std::pair("c", 1),
                                        std::pair("a", 3), std::pair("b", 1)));
}

TEST(KeyedAccumulate, WarnsOfItsFirstEviction) {
  LoggedProblems log;
  Stream<Sale> source;
  const auto out = source.keyed_accumulate(&Sale::shop, add_sale, 0, {.max_keys = 2}).named("sums").sink_to_vector();
  for (const char* shop : {"a", "b", "a"}) source.emit({shop, 1});
  EXPECT_EQ(log.text, "");
  source.emit({"c", 1});
  EXPECT_THAT(std::exchange(log.text, ""), ::testing::HasSubstr("'sums' has reached max_keys = 2"));
  source.emit({"d", 1});
  EXPECT_EQ(log.text, "");
}

TEST(KeyedAccumulate, RefusesALimitOfZeroKeys) {
  Stream<Sale> source;
  EXPECT_THROW(source.keyed_accumulate(&Sale::shop, add_sale, 0, {.max_keys = 0}), Error);
}

TEST(KeyedAccumulate, InACycleAForgottenStateStaysWhileItIsRead) {
  Stream<int> source;
  const auto text = [](const std::string& all, int x) { return all + std::to_string(x); };
  const std::string start(100, '-');
  auto states = source.keyed_accumulate(std::identity(), text, start, {.max_keys = 1});
  states.sink([&source](const std::pair<int, std::string>& state) {
    if (state.first < 3) source.emit(state.first + 1);
  });
  auto out = states.sink_to_vector();
  source.emit(1);
  EXPECT_THAT(out.values(),
              ElementsAre(std::pair(3, start + "3"), std::pair(2, start + "2"), std::pair(1, start + "1")));
  source.emit(3);
  source.emit(1);
  EXPECT_EQ(out.values().back(), std::pair(1, start + "1"));  // the key had been forgotten
}

}  // namespace
}  // namespace penstock
