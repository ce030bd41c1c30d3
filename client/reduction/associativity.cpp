// Decides whether two groupings of the same values differ by more than rounding.
#include "penstock/detail/reduction/associativity.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <utility>
#include <vector>

#include <spdlog/fmt/fmt.h>

#include "penstock/detail/real.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

constexpr int kMostComparisons = 7;
constexpr int kMostJudgedValues = 64;
constexpr std::size_t kFewNumbers = 16;

// These are the operands and the results of both groupings.
using Groupings = std::array<const Numbers*, 7>;

bool is_finite_number(long double number) { return magnitude_bits(static_cast<double>(number)) < kInfinityBits; }

// Returns the largest finite magnitude among the floating-point numbers at this index.
long double largest_at(const Groupings& values, std::size_t index) {
  long double largest = 0;
  for (const Numbers* const value : values) {
    const auto [number, digits] = value->all[index];
    if (digits > 0 && is_finite_number(number)) largest = std::max(largest, std::abs(number));
  }
  return largest;
}

// A member may depend on much larger ones, as the correction of a compensated sum does. So the tolerance has a part for
// the whole value. The part for the member itself is wide, because `combine` may compute with floats.
long double tolerance_of(int digits, long double of_member, long double of_value) {
  constexpr long double kOfFloat = 1e-4L;
  constexpr long double kOfDouble = 1e-10L;
  return kOfFloat * of_member + (digits > std::numeric_limits<float>::digits ? kOfDouble : kOfFloat) * of_value;
}

std::vector<long double> sorted_numbers(const Numbers& value) {
  std::vector<long double> numbers;
  for (const Numbers::Number& number : value.all) {
    if (is_finite_number(number.value)) numbers.push_back(number.value);
  }
  std::ranges::sort(numbers);
  return numbers;
}

}  // namespace

bool GroupingJudge::wants_more() const { return comparisons_ < kMostComparisons && values_ < kMostJudgedValues; }

bool GroupingJudge::has_large_values() const { return !last_.empty() && last_.back().all.size() > kFewNumbers; }

bool GroupingJudge::add(Numbers value) {
  values_ = value.all.size() > Numbers::kMost ? kMostJudgedValues : values_ + 1;
  // Most wrong functions agree with a sum for zeros.
  const bool tells = std::ranges::any_of(value.all, [](const Numbers::Number& number) { return number.value != 0; });
  if (last_.size() == 3) last_.erase(last_.begin());
  last_.push_back(std::move(value));
  return tells && last_.size() == 3 && values_ < kMostJudgedValues;
}

void GroupingJudge::compare(const Numbers& first_two, const Numbers& from_left, const Numbers& last_two,
                            const Numbers& from_right) {
  const Groupings values{&last_.at(0), &last_.at(1), &last_.at(2), &first_two, &last_two, &from_left, &from_right};
  const std::size_t count = from_left.all.size();
  // The numbers of a list that grows have no fixed positions.
  if (std::ranges::any_of(values, [count](const Numbers* value) { return value->all.size() != count; })) return;
  ++comparisons_;
  long double largest = 0;
  bool is_rounded = false;
  for (std::size_t i = 0; i < count; ++i) {
    largest = std::max(largest, largest_at(values, i));
    has_rounding_ = has_rounding_ || from_left.all[i].digits > 0;
    is_rounded = is_rounded || (from_left.all[i].digits > 0 && from_left.all[i].value != from_right.all[i].value);
  }
  for (std::size_t i = 0; i < count; ++i) {
    const auto [left, digits] = from_left.all[i];
    const long double right = from_right.all[i].value;
    // Rounding may decide between two candidates, and so change an integer such as the index of a maximum.
    const bool differs = digits == 0
                             ? left != right && !is_rounded
                             : is_finite_number(left) && is_finite_number(right) &&
                                   std::abs(left - right) > tolerance_of(digits, largest_at(values, i), largest);
    if (!differs) continue;
    // A heap of the best values may have any order.
    if (sorted_numbers(from_left) != sorted_numbers(from_right) && differences_++ == 0) example_ = {left, right};
    return;
  }
}

// Rounding can cause a large difference too, for example where an angle wraps around. But that is rare, whereas a wrong
// function differs for most values.
void GroupingJudge::decide() const {
  if (differences_ == 0 || (has_rounding_ && 2 * differences_ < comparisons_)) return;
  throw Error(fmt::format(
      "transform_reduce(): `combine` is not associative, so the result would differ from that of a loop. For three "
      "partial results, combine(combine(a, b), c) gives {:.15g} where combine(a, combine(b, c)) gives {:.15g}. Move "
      "all "
      "work on a single value into the function, and let `combine` only merge two results, as std::plus<>() does",
      example_.first, example_.second));
}

}  // namespace penstock::detail
