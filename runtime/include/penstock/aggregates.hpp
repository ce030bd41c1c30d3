// Aggregates: the functions that window(n) and window(time) compute, and how to write your own.
//
// window(n).sum(), .mean(), .quantile(q) and so on use the aggregates below. window(n).aggregate(a) takes your own. An
// aggregate is an associative operation with three functions:
//
// - of(x): returns the partial result of one element.
// - combine(older, newer): returns the partial result of two neighbouring parts of the window. The order matters: the
//   operation need not be commutative.
// - result(partial): returns the value that the node emits.
//
// combine(part, of(x)) must equal the partial result of the part with x added. Partial results are sometimes copied.
//
// Windows in event time also use these members, if the aggregate has them. They pay for large partial results, such as sets:
//
// - void add(partial&, x): adds an element in place. If it throws, its changes stay.
// - void merge(older&, newer): adds a partial result in place.
// - static constexpr bool is_commutative = true: says that the order does not matter. Overlapping windows then share their work.
//
// Without add(), a window combines new elements with each other before it adds them to a partial result with 128 entries or
// more. It does so for standard containers without floating-point numbers, unless its policy needs the failed element. If
// combine() throws, the result lacks only that element, but the error comes later.
//
// A sum of floating-point numbers is correctly rounded, like math.fsum() of Python. So neither a sum nor a mean depends on
// the order of the elements. Each is infinite only if an element is, or if the result itself is too large. Infinities of
// both signs give NaN.
//
// A sum of integers or durations is exact, also if a partial sum exceeds its type. If the sum itself does, its result
// fails with an Error. In window(n) and window(time), the newest element then fails, and does not enter the window.
// The window then does not move, so later elements may fail too.
//
// A projection may return a std::optional. sum(), mean(), min(), max(), variance(), standard_deviation() and quantile() then skip
// the empty values, as in SQL, and give an optional, which is empty if there was no value. So does your own aggregate, unless its
// of() accepts the optional. The manual has a table of all aggregates, in "Keys and missing values".
//
// If a window contains a NaN, its sum, mean, minimum, maximum, variance and quantiles are NaN. They recover when the
// NaN has left the window. count() counts NaNs, and count_distinct() counts them as one value. For top(), min_by() and
// max_by(), a NaN beats all numbers. To ignore NaNs, use filter() before the window.
//
// Errors: quantile(q) throws Error if q is not between 0 and 1. If an aggregate throws, the ErrorPolicy of the window
// decides what happens.
//
// Thread safety: the functions run on the graph's loop, or on the thread that emits, one at a time.
//
// Example:
//
//   struct Longest {                      // the longest word; of equally long ones, the newest
//     std::string of(const std::string& word) const { return word; }
//     std::string combine(const std::string& older, const std::string& newer) const {
//       return newer.size() < older.size() ? older : newer;
//     }
//     std::string result(const std::string& longest) const { return longest; }
//   };
//   words.window(10).aggregate(Longest{});
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/calls/owning.hpp"
#include "penstock/detail/codec/decimal_units.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/nodes/exact_sum.hpp"
#include "penstock/detail/nodes/integer_sum.hpp"
#include "penstock/detail/real.hpp"
#include "penstock/error.hpp"
#include "penstock/size.hpp"

namespace penstock {

// Options of variance() and standard_deviation().
struct VarianceOptions {
  // Delta degrees of freedom: the sum of squares is divided by the number of elements minus ddof. 1 gives the sample
  // variance, 0 the population variance. If the window has at most ddof elements, the result is NaN. Default: 1, as in
  // pandas.
  Size ddof = 1;
};

namespace detail {

// The type of real results: double, or long double for long double elements.
template <class V>
using Real = std::conditional_t<std::is_same_v<V, long double>, long double, double>;

template <class R>
inline constexpr R kNan = std::numeric_limits<R>::quiet_NaN();

// std::sqrt() without its large header.
double square_root(double value);
long double square_root(long double value);

template <class V>
constexpr auto number(const V& value) {
  static_assert(std::is_arithmetic_v<V> || AnyDecimal<V>,
                "mean(), variance(), standard_deviation() and quantile() need numbers: select a number of the element, "
                "as in window(n).mean(&Order::price)");
  if constexpr (std::is_arithmetic_v<V> || AnyDecimal<V>) {
    return static_cast<Real<V>>(value);
  } else {
    return Real<V>();
  }
}

template <class V>
constexpr bool is_missing(const V& /*value*/) {
  return false;
}
template <class V>
constexpr bool is_missing(const std::optional<V>& value) {
  return !value;
}

// Returns the score in a form whose < compares values, and not the addresses of arrays and texts.
template <class S>
decltype(auto) comparable(const S& score) {
  if constexpr (IsOwning<S>) {
    return score;
  } else if constexpr (AnyText<S>) {
    return detail::letters_of<S>(score);
  } else if constexpr (kIs<S, std::reference_wrapper>) {
    return detail::comparable(score.get());
  } else if constexpr (PairOrTuple<S>) {
    const auto all = [](const auto&... part) {
      return std::tuple<decltype(detail::comparable(part))...>(detail::comparable(part)...);
    };
    return detail::apply(all, score);
  } else if constexpr (kIs<S, std::optional>) {
    using Inner = std::remove_cvref_t<decltype(detail::comparable(*score))>;
    return score ? std::optional<Inner>(detail::comparable(*score)) : std::nullopt;
  } else {
    return detail::owning_copy(score);
  }
}

template <bool kHighest, class S>
bool is_better(const S& own, const S& other) {
  if constexpr (kIs<S, std::optional>) {
    return own && (!other || detail::is_better<kHighest>(*own, *other));
  } else {
    if (is_nan(own) || is_nan(other)) return !is_nan(other);
    return kHighest ? other < own : own < other;
  }
}

// Whether the score of `a` beats that of `b`.
template <bool kHighest, class P, class T>
bool beats(const P& score, const T& a, const T& b) {
  return detail::is_better<kHighest>(detail::comparable(detail::invoke(score, a)),
                                     detail::comparable(detail::invoke(score, b)));
}

// Calls the function, so that an element without a score fails before it is stored.
template <class P, class T>
const T& scored(const P& score, const T& element) {
  static_assert(Ordered<Owning<decltype(detail::invoke(score, element))>>,
                "top(), min_by() and max_by() need a score with operator<: select a member of the element, as in "
                "max_by(&Order::price)");
  static_cast<void>(detail::invoke(score, element));
  return element;
}

}  // namespace detail

namespace aggregates {

// The number of elements, as std::size_t.
struct Count {
  template <class V>
  std::size_t of(const V&) const {
    return 1;
  }
  std::size_t combine(std::size_t older, std::size_t newer) const { return older + newer; }
  std::size_t result(std::size_t count) const { return count; }
};

// The sum. Signed integers give a std::int64_t, unsigned ones a std::uint64_t, and durations their own type. If the sum
// does not fit, it gives an Error. Floating-point numbers
// are summed exactly, and the result is the nearest double. Other types need a + b, and keep their type.
struct Sum {
  template <class V>
  auto of(const V& value) const {
    if constexpr (std::is_floating_point_v<V>) {
      return detail::ExactSum<detail::Real<V>>(value);
    } else if constexpr (std::is_integral_v<V> && std::is_signed_v<V>) {
      return detail::SignedSum(static_cast<std::int64_t>(value));
    } else if constexpr (std::is_integral_v<V>) {
      return detail::UnsignedSum(static_cast<std::uint64_t>(value));
    } else if constexpr (detail::kIsWholeDuration<V>) {
      return detail::IntegerSum<V>(value);
    } else {
      static_assert(
          requires {
            { value + value } -> std::convertible_to<V>;
          },
          "sum() needs elements that can be added: select a member of the element, as in "
          "window(n).sum(&Order::amount)");
      return value;
    }
  }
  template <class P>
  P combine(const P& older, const P& newer) const {
    return older + newer;
  }
  template <class R>
  R result(const detail::ExactSum<R>& sum) const {
    return sum.value();
  }
  template <class V>
  V result(const detail::IntegerSum<V>& sum) const {
    return sum.value();
  }
  template <class P>
  P result(const P& sum) const {
    return sum;
  }
};

// The arithmetic mean, as double: the correctly rounded sum, divided by the count.
struct Mean {
  template <class R>
  struct Partial {
    detail::ExactSum<R> sum;
    R count;
  };

  template <class V>
  auto of(const V& value) const {
    return Partial<detail::Real<V>>{detail::ExactSum<detail::Real<V>>(detail::number(value)), 1};
  }
  template <class R>
  Partial<R> combine(const Partial<R>& older, const Partial<R>& newer) const {
    return {older.sum + newer.sum, older.count + newer.count};
  }
  template <class R>
  R result(const Partial<R>& all) const {
    return all.sum.divided_by(all.count);
  }
};

// The smallest element. Needs a < b.
struct Min {
  template <class V>
  auto of(const V& value) const {
    static_assert(
        requires {
          { value < value } -> std::convertible_to<bool>;
        },
        "min() and max() need elements with operator<: select a member of the element, as in "
        "window(n).min(&Order::price)");
    return value;
  }
  template <class V>
  V combine(const V& older, const V& newer) const {
    if (detail::is_nan(older)) return older;
    return !detail::is_nan(newer) && !(newer < older) ? older : newer;
  }
  template <class V>
  V result(const V& smallest) const {
    return smallest;
  }
};

// The largest element. Needs a < b.
struct Max : Min {
  template <class V>
  V combine(const V& older, const V& newer) const {
    if (detail::is_nan(older)) return older;
    return !detail::is_nan(newer) && !(older < newer) ? older : newer;
  }
};

// The first value. In windows in event time and in totals, the earliest event time decides, and then the order of arrival.
struct First {
  template <class V>
  V of(const V& value) const {
    return value;
  }
  template <class V>
  V combine(const V& older, const V& /*newer*/) const {
    return older;
  }
  template <class V>
  V result(const V& chosen) const {
    return chosen;
  }
};

// The last value, in the same order.
struct Last : First {
  template <class V>
  V combine(const V& /*older*/, const V& newer) const {
    return newer;
  }
};

// The variance, as double.
//
// It keeps the mean and the sum of squared differences from the mean, which is more exact than the difference of two
// large sums. Parts are combined as in Chan, Golub, LeVeque (Updating formulae and a pairwise algorithm for computing
// sample variances, Stanford STAN-CS-79-773, 1979; The American Statistician 37(3), 1983).
struct Variance {
  template <class R>
  struct Partial {
    R count;
    R mean;
    R squares;
  };
  // See VarianceOptions::ddof.
  std::size_t ddof = 1;

  template <class V>
  auto of(const V& value) const {
    return Partial<detail::Real<V>>{1, detail::number(value), 0};
  }
  template <class R>
  Partial<R> combine(const Partial<R>& older, const Partial<R>& newer) const {
    const R count = older.count + newer.count;
    const R difference = newer.mean - older.mean;
    const R step = difference * (newer.count / count);
    return {count, older.mean + step, older.squares + newer.squares + difference * step * older.count};
  }
  template <class R>
  R result(const Partial<R>& all) const {
    if (all.count <= static_cast<R>(ddof)) return detail::kNan<R>;
    // With one element and ddof 0, `squares` is 0 even if the element is NaN. 0 * mean makes the result NaN.
    return (all.squares + 0 * all.mean) / (all.count - static_cast<R>(ddof));
  }
};

// The square root of the variance, as double.
struct StandardDeviation : Variance {
  template <class R>
  R result(const Partial<R>& all) const {
    return detail::square_root(Variance::result(all));
  }
};

// The quantile q, as double: 0.5 is the median. Values between two elements are interpolated linearly.
//
// This is the default of numpy and R: type 7 of Hyndman, Fan (Sample quantiles in statistical packages, The American
// Statistician 50(4), 1996). The window is kept sorted, which costs O(log n) for each element.
struct Quantile {
  // Throws Error if `share` is not between 0 and 1.
  explicit Quantile(double share) : q(share) {
    if (!(share >= 0 && share <= 1))
      throw Error("quantile(q): q must be between 0 and 1, but is " + std::to_string(share));
  }
  // The share of the elements that is below the result.
  double q;

  template <class V>
  auto of(const V& value) const {
    return detail::number(value);
  }
};

// The element with the highest or the lowest score(element). Of equal ones, the first.
template <class P, bool kHighest>
struct Best {
  P score;

  template <class T>
  T of(const T& element) const {
    return detail::scored(score, element);
  }
  template <class T>
  void add(T& best, const T& element) const {
    if (detail::beats<kHighest>(score, element, best)) best = element;
  }
  template <class T>
  T combine(const T& older, const T& newer) const {
    return detail::beats<kHighest>(score, newer, older) ? newer : older;
  }
  template <class T>
  T result(const T& best) const {
    return best;
  }
};

// The n elements with the highest score(element), as a vector that begins with the highest. Of equal ones, the first.
//
// A partial result is sorted, except after add() with a large n, for which each insertion would move too many elements. It
// then collects candidates, and sorts them whenever it has n or 2n. So from a size of n on, its first n are sorted.
template <class P>
struct Top {
  std::size_t n;
  P score;

  template <class T>
  std::vector<T> of(const T& element) const {
    return std::vector<T>(1, detail::scored(score, element));
  }
  template <class T>
  void add(std::vector<T>& top, const T& element) const {
    if (top.size() >= n && !is_better<T>()(element, top[n - 1])) return;
    if (n > kMostAlwaysSorted) {
      top.push_back(detail::scored(score, element));
      if (top.size() == n || top.size() / 2 == n) select(top);
      return;
    }
    top.insert(std::upper_bound(top.begin(), top.end(), element, is_better<T>()), element);
    if (top.size() > n) top.pop_back();
  }
  template <class T>
  std::vector<T> combine(const std::vector<T>& older, const std::vector<T>& newer) const {
    std::vector<T> top;
    if (!is_sorted(older) || !is_sorted(newer)) {
      top = older;
      top.insert(top.end(), newer.begin(), newer.end());
      select(top);
      return top;
    }
    const std::size_t size = std::min(n, older.size() + newer.size());
    top.reserve(size);
    for (std::size_t a = 0, b = 0; top.size() < size;) {
      const bool is_newer = a == older.size() || (b < newer.size() && is_better<T>()(newer[b], older[a]));
      top.push_back(is_newer ? newer[b++] : older[a++]);
    }
    return top;
  }
  template <class T>
  std::vector<T> result(std::vector<T> top) const {
    if (!is_sorted(top)) select(top);
    while (!top.empty() && detail::is_missing(detail::invoke(score, std::as_const(top).back()))) top.pop_back();
    return top;
  }

 private:
  static constexpr std::size_t kMostAlwaysSorted = 64;

  template <class T>
  auto is_better() const {
    return [this](const T& a, const T& b) { return detail::beats<true, P, T>(score, a, b); };
  }
  template <class T>
  bool is_sorted(const std::vector<T>& top) const {
    return n <= kMostAlwaysSorted || (top.size() <= n && std::is_sorted(top.begin(), top.end(), is_better<T>()));
  }
  template <class T>
  void select(std::vector<T>& top) const {
    std::stable_sort(top.begin(), top.end(), is_better<T>());
    if (top.size() > n) top.erase(top.begin() + static_cast<std::ptrdiff_t>(n), top.end());
  }
};

}  // namespace aggregates

// Whether A is an associative aggregate of elements of type V.
template <class A, class V>
concept Aggregate = requires(const A& aggregate, const V& element) {
  aggregate.result(aggregate.combine(aggregate.of(element), aggregate.of(element)));
  aggregate.result(aggregate.of(element));
};

// Whether A needs the window to be sorted, as quantiles do.
template <class A, class V>
concept OrderStatistic =
    std::same_as<A, aggregates::Quantile> && requires(const A& aggregate, const V& element) { aggregate.of(element); };
}  // namespace penstock
