// Aggregates treat empty optionals as SQL treats NULL.
#include <cmath>
#include <limits>
#include <numeric>
#include <random>
#include <set>

#include "tests/runtime/keys/rows.hpp"

namespace penstock::key_tests {
namespace {

using Tip = std::optional<double>;

struct Bill {
  std::chrono::sys_seconds time = {};
  int shop = 0;
  Tip tip = {};
};

struct Product {
  static double of(double value) { return value; }
  static double combine(double older, double newer) { return older * newer; }
  static double result(double all) { return all; }
};

// The sum, mean, minimum, maximum, median, product and variance, the number of values, and that of distinct ones.
using Figures = std::tuple<Tip, Tip, Tip, Tip, Tip, Tip, Tip, std::size_t, std::size_t>;

Figures figures_of(const std::vector<Bill>& bills) {
  std::vector<double> tips;
  for (const Bill& bill : bills) {
    if (bill.tip) tips.push_back(*bill.tip);
  }
  if (tips.empty()) return {};
  std::ranges::sort(tips);
  const auto count = static_cast<double>(tips.size());
  const double sum = std::reduce(tips.begin(), tips.end());
  const double squares = std::inner_product(tips.begin(), tips.end(), tips.begin(), 0.0);
  return {sum,
          sum / count,
          tips.front(),
          tips.back(),
          (tips[(tips.size() - 1) / 2] + tips[tips.size() / 2]) / 2,
          std::reduce(tips.begin(), tips.end(), 1.0, std::multiplies()),
          (squares - sum * sum / count) / count,
          tips.size(),
          std::set(tips.begin(), tips.end()).size()};
}

void expect_figures(Figures found, const std::vector<Bill>& bills) {
  Figures expected = figures_of(bills);
  EXPECT_NEAR(std::get<6>(found).value_or(-1), std::get<6>(expected).value_or(-1), 1e-9);
  std::get<6>(found) = std::get<6>(expected) = {};
  EXPECT_EQ(found, expected);
}

template <class Windows>
auto all_figures(const Windows& windows) {
  constexpr auto kTip = &Bill::tip;
  return windows.aggregate_all(of_window.sum(kTip), of_window.mean([](const Bill& bill) { return bill.tip; }),
                               of_window.min(kTip), of_window.max(kTip), of_window.quantile(0.5, kTip),
                               of_window.aggregate(Product(), kTip), of_window.variance(kTip, {.ddof = 0}),
                               of_window.count(kTip), of_window.count_distinct(kTip));
}

struct MissingValues : ::testing::Test {
  // The shop 0 has no tips at all.
  MissingValues() {
    std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test is repeatable
    for (int second = 0; bills.size() < 120; second += static_cast<int>(random() % 3)) {
      const int shop = static_cast<int>(random() % 3);
      const bool has_tip = shop > 0 && random() % 2 == 0;
      bills.push_back(
          {std::chrono::sys_seconds(1s * second), shop, has_tip ? Tip(std::ldexp(1, random() % 4)) : Tip()});
    }
  }
  void emit_all() const {
    for (const Bill& bill : bills) source.emit(bill);
    source.close();
  }
  std::vector<Bill> of_shop(int shop, EventTime start = EventTime::min(), EventTime end = EventTime::max()) const {
    std::vector<Bill> chosen = bills;
    std::erase_if(chosen, [&](const Bill& bill) { return bill.shop != shop || bill.time < start || bill.time >= end; });
    return chosen;
  }

  std::vector<Bill> bills;
  Stream<Bill> source;
};

TEST_F(MissingValues, AreSkippedInTotalsAndInWindowsInEventTime) {
  std::size_t results = 0;
  const auto check = [&](const KeyedWindowResult<int, Figures>& window) {
    expect_figures(window.value, of_shop(window.key, window.start, window.end));
    ++results;
  };
  const auto timed = source.event_time(&Bill::time);
  all_figures(timed.hopping(12s, 4s).by(&Bill::shop)).sink(check);
  all_figures(timed.session(4s).by(&Bill::shop)).sink(check);
  const auto totals = all_figures(source.by(&Bill::shop)).sink_to_vector();
  emit_all();
  EXPECT_GT(results, 100U);
  ASSERT_EQ(totals.values().size(), 3U);
  for (const auto& total : totals.values()) expect_figures(total.value, of_shop(total.key));
}

TEST_F(MissingValues, TakeAPositionInASlidingWindowButDoNotCount) {
  constexpr auto kTip = &Bill::tip;
  std::vector<Figures> found(bills.size());
  const auto note = [&found]<std::size_t kIndex, class V>(const Stream<V>& results) {
    results.sink([&found, next = std::make_shared<std::size_t>()](const V& value) {
      std::get<kIndex>(found.at((*next)++)) = value;
    });
  };
  const auto window = source.window(3);
  note.operator()<0>(window.sum(kTip));
  note.operator()<1>(window.mean(kTip));
  note.operator()<2>(window.min(kTip));
  note.operator()<3>(window.max(kTip));
  note.operator()<4>(window.quantile(0.5, kTip));
  note.operator()<5>(window.aggregate(Product(), kTip));
  note.operator()<6>(window.variance(kTip, {.ddof = 0}));
  note.operator()<7>(window.count(kTip));
  note.operator()<8>(window.count_distinct(kTip));
  emit_all();
  for (std::ptrdiff_t last = 0; last < std::ssize(bills); ++last) {
    expect_figures(found[static_cast<std::size_t>(last)],
                   {bills.begin() + std::max<std::ptrdiff_t>(last - 2, 0), bills.begin() + last + 1});
  }
}

TEST_F(MissingValues, NeverWinAsAScoreButCanBeFirstOrLast) {
  bills = {{.shop = 1}, {.shop = 2, .tip = 5}, {.shop = 3, .tip = -2}, {.shop = 4}};
  constexpr auto kTip = &Bill::tip;
  const auto all = source.total()
                       .aggregate_all(of_window.min_by(kTip), of_window.max_by(kTip), of_window.top(3, kTip),
                                      of_window.first(kTip), of_window.count())
                       .sink_to_vector();
  emit_all();
  const auto [least, most, top, first, count] = all.values().at(0);
  EXPECT_EQ(std::tuple(least.shop, most.shop, top.size(), first, count), std::tuple(3, 2, 2U, Tip(), 4U));
}

TEST_F(MissingValues, LeaveOneValueWithoutASampleVariance) {
  const auto total = source.total().standard_deviation(&Bill::tip).sink_to_vector();
  const auto moving = source.window(2).variance(&Bill::tip).sink_to_vector();
  bills = {{.tip = 1}, {}};
  emit_all();
  EXPECT_EQ(total.values(), std::vector<Tip>(1));
  EXPECT_EQ(moving.values(), std::vector<Tip>(2));
}

TEST_F(MissingValues, DifferFromNanAndGiveAnEmptyTotalOfNoElements) {
  const Stream<Bill> empty;
  const auto nothing = empty.total().min(&Bill::tip).sink_to_vector();
  const auto least = source.total().min(&Bill::tip).sink_to_vector();
  bills = {{.tip = 1}, {}, {.tip = std::numeric_limits<double>::quiet_NaN()}};
  emit_all();
  empty.close();
  EXPECT_TRUE(std::isnan(least.values().at(0).value_or(0)));
  EXPECT_EQ(nothing.values(), std::vector<Tip>(1));
}

}  // namespace
}  // namespace penstock::key_tests
