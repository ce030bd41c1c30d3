// Tests aggregates in place, the aggregates that choose elements, slices and early results.
#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <memory>
#include <numeric>
#include <set>

#include "tests/runtime/event_time/time_case.hpp"

namespace penstock::testing {
namespace {

using EventAggregate = TimeCase;

std::vector<int> seconds_in(const std::vector<Event>& all) {
  std::vector<int> seconds;
  for (const Event& event : all) seconds.push_back(event.second);
  return seconds;
}

TEST_F(EventAggregate, ChoosesTheFirstOfEqualElementsAndCountsDistinctValues) {
  const auto all =
      with_time(source)
          .tumbling(10s)
          .aggregate_all(of_window.top(3, &Event::value), of_window.min_by(&Event::value),
                         of_window.max_by(&Event::key), of_window.count_distinct(&Event::key),
                         of_window.count_distinct([](const Event& e) { return std::pair(e.key, e.value); }))
          .sink_to_vector();
  after({{0, "a", 5}, {1, "c", 2}, {2, "c", 9}, {3, "b", 5}, {4, "c", 2}, {5, "a", 5}});
  source.close();
  const auto [top, lowest, highest, keys, pairs] = all.values().at(0).value;
  EXPECT_THAT(seconds_in(top), ElementsAre(2, 0, 3));
  EXPECT_EQ(lowest.second, 1);
  EXPECT_EQ(highest.second, 1);
  EXPECT_EQ(keys, 3U);
  EXPECT_EQ(pairs, 4U);
  EXPECT_THAT(error_of([&] { with_time(other).tumbling(1s).top(0, &Event::value); }), HasSubstr("top(): n"));
}

TEST_F(EventAggregate, OfASlidingWindowForgetsOldElementsAndKnowsNaN) {
  const Stream<double> numbers;
  const auto distinct = numbers.window(3).count_distinct().sink_to_vector();
  const auto top = numbers.window(3).top(2).sink_to_vector();
  const auto lowest = numbers.window(2).min_by([](double x) { return x * x; }).sink_to_vector();
  const double nan = std::numeric_limits<double>::quiet_NaN();
  for (const double x : {0.0, -0.0, 3.0, -2.0, nan, -nan}) numbers.emit(x);
  EXPECT_THAT(distinct.values(), ElementsAre(1U, 1U, 2U, 3U, 3U, 2U));
  EXPECT_THAT(top.values()[3], ElementsAre(3.0, 0.0));
  EXPECT_TRUE(std::isnan(top.values()[4][0]));
  EXPECT_EQ(top.values()[4][1], 3.0);
  EXPECT_EQ(lowest.values()[3], -2.0);
  EXPECT_TRUE(std::isnan(lowest.values()[4]));
}

struct ListByValue {
  using List = std::vector<int>;
  static inline std::size_t copied = 0;

  static List of(int value) { return {value}; }
  static List combine(List older, const List& newer) {
    if (std::ranges::count(newer, -1) != 0) throw Error("refused");
    copied += older.size() + newer.size();
    older.insert(older.end(), newer.begin(), newer.end());
    return older;
  }
  static List result(const List& all) { return all; }
};

struct ListInPlace : ListByValue {
  static void add(List& all, int value) { all.push_back(value); }
};

struct SharedCount {
  struct Handle {
    std::shared_ptr<int> count;
  };
  static Handle of(int /*value*/) { return {std::make_shared<int>(1)}; }
  static Handle combine(Handle older, const Handle& newer) {
    *older.count += *newer.count;
    return older;
  }
  static int result(const Handle& all) { return *all.count; }
};

TEST_F(EventAggregate, CopiesNoListForEachElement) {
  const auto timed = with_time(source);
  const auto by_value = timed.tumbling(10s).aggregate(ListByValue(), &Event::value).sink_to_vector();
  const auto session = timed.session(10s).aggregate(ListByValue(), &Event::value).sink_to_vector();
  const auto in_place = timed.tumbling(10s).aggregate(ListInPlace(), &Event::value).sink_to_vector();
  const auto shared = timed.tumbling(10s).aggregate(SharedCount(), &Event::value).sink_to_vector();
  ListByValue::copied = 0;
  std::vector<int> all(10'000);
  std::iota(all.begin(), all.end(), 0);
  for (const int value : all) source.emit({0, "a", value});
  source.close();
  EXPECT_EQ(by_value.values().at(0).value, all);
  EXPECT_EQ(session.values().at(0).value, all);
  EXPECT_EQ(in_place.values().at(0).value, all);
  EXPECT_EQ(shared.values().at(0).value, 10'000);
  EXPECT_LT(ListByValue::copied, 60 * all.size());
  static_assert(detail::is_exact_value<std::map<std::string, std::set<std::int64_t>>>());
  static_assert(!detail::is_exact_value<std::map<int, int*>>() && !detail::is_exact_value<std::vector<double>>());
}

TEST_F(EventAggregate, ALargeListLacksOnlyTheElementsForWhichCombineThrows) {
  const auto windows = with_time(source).tumbling(10s);
  const auto raising = windows.aggregate(ListByValue(), &Event::value).sink_to_vector();
  Stream<Failure> failures;
  const auto letters =
      failures.map([](const Failure& of) { return std::any_cast<Event>(of.element).value; }).sink_to_vector();
  const auto careful =
      windows.aggregate(ListByValue(), &Event::value).on_error(ErrorPolicy::dead_letter(failures)).sink_to_vector();
  std::vector<int> expected;
  int errors = 0;
  for (int value = 0; value <= 1000; ++value) {
    const bool is_refused = value == 500 || value == 900;
    if (!is_refused && value < 1000) expected.push_back(value);
    try {
      if (value < 1000) {
        source.emit({0, "a", is_refused ? -1 : value});
      } else {
        source.close();
      }
    } catch (const Error&) {
      ++errors;
    }
  }
  EXPECT_EQ(errors, 2);
  EXPECT_EQ(raising.values().at(0).value, expected);
  EXPECT_EQ(careful.values().at(0).value, expected);
  EXPECT_THAT(letters.values(), ElementsAre(-1, -1));
}

template <bool kCommutes>
struct CountedSum {
  static constexpr bool is_commutative = kCommutes;
  static inline std::size_t combined = 0;

  static std::int64_t of(int value) { return value; }
  static std::int64_t combine(std::int64_t older, std::int64_t newer) {
    if (newer == 666) throw Error("666");
    return ++combined, older + newer;
  }
  static std::int64_t result(std::int64_t sum) { return sum; }
};

template <bool kCommutes>
Lines hopping_sums(const std::vector<Event>& all, Interval size, Interval step, const EventWindowOptions& options) {
  Lines lines;
  const Stream<Event> source;
  const auto sums = with_time(source, 2)
                        .hopping(size, step, options)
                        .by(&Event::key)
                        .aggregate(CountedSum<kCommutes>(), &Event::value);
  sums.sink([&lines](const KeyedWindowResult<std::string, std::int64_t>& window) {
    lines.push_back(events::line_of(window));
  });
  sums.late().sink([&lines](const Event& event) { lines.push_back("late " + std::to_string(event.second)); });
  for (const Event& event : all) {
    try {
      source.emit({event.second, event.key, 1000 * event.value});
    } catch (const Unavailable&) {
      lines.emplace_back("full");
    }
  }
  source.close();
  return lines;
}

TEST_F(EventAggregate, GivesTheSameWithAndWithoutSlices) {
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    const auto some = [&random](unsigned most) { return std::chrono::seconds(1 + random() % most); };
    const Interval size = some(30);
    const Interval step = some(9);
    EventWindowOptions options{.allowed_lateness = seed % 2 == 0 ? some(12) : 0s,
                               .max_windows = seed % 5 == 0 ? 30 : 1000};
    if (seed % 3 == 0) options.early_every = some(7);
    const std::vector<Event> all = events::random_events(random, 200);
    ASSERT_EQ(hopping_sums<true>(all, size, step, options), hopping_sums<false>(all, size, step, options)) << seed;
  }
}

TEST_F(EventAggregate, AddsAnElementToItsSliceOnly) {
  CountedSum<true>::combined = 0;
  EXPECT_EQ(hopping_sums<true>(std::vector<Event>(1000), 60s, 1s, {}).size(), 60U);
  EXPECT_LT(CountedSum<true>::combined, 1100U);
}

TEST_F(EventAggregate, ThatThrowsForASliceLetsItsWindowsFail) {
  const Stream<Failure> failures(loop);
  const auto failed = failures.sink_to_vector();
  const auto sums = with_time(source).hopping(2s, 1s).by(&Event::key).aggregate(CountedSum<true>(), &Event::value);
  const auto results = sums.on_error(ErrorPolicy::dead_letter(failures)).sink_to_vector();
  after({{0, "a", 1}, {0, "a", 666}, {0, "b", 2}});
  source.close();
  EXPECT_EQ(failed.values().size(), 2U);
  ASSERT_EQ(results.values().size(), 2U);
  EXPECT_EQ(results.values()[1].key, "b");
}

TEST_F(EventAggregate, GivesEarlyResultsOfTheWindowsThatHaveChanged) {
  const auto windows = with_time(source).tumbling(100s, {.early_every = 10s});
  note_sums(windows, lines);
  EXPECT_THAT(after({{1, "b"}, {2}, {3, "b"}, {9}}), ElementsAre("0..100 b 1"));
  EXPECT_THAT(after({{10}}), ElementsAre("0..100 a 3", "0..100 b 2 r1"));
  EXPECT_THAT(after({{19}, {45}, {95, "b"}}), ElementsAre("0..100 a 5 r1", "0..100 b 3 r2"));
  EXPECT_THAT(after({{100, "c"}}), ElementsAre("0..100 a 5 r2", "0..100 b 3 r3", "100..200 c 1"));
  EXPECT_THAT(after({{101, "c"}}), IsEmpty());
  EXPECT_THAT(after_end(), ElementsAre("100..200 c 2 r1"));
  EXPECT_THAT(error_of([&] { with_time(other).tumbling(1h, {.early_every = 1s}).count().tumbling(1h); }),
              HasSubstr("early_every"));
  EXPECT_THAT(error_of([&] { with_time(other).tumbling(1h, {.early_every = 0s}); }), HasSubstr("early_every"));
}

}  // namespace
}  // namespace penstock::testing
