// Interval: a duration that a function or an option takes. Every std::chrono duration converts to it.
//
// The longest Interval is 100 years. Longer durations, such as seconds::max() or infinity, become 100 years. So adding
// an Interval to the current time never overflows.
//
// An Interval remembers whether it was made from std::chrono::months or years. tumbling() and hopping() then follow the
// calendar. Everywhere else, a month is the average month of 30.436875 days.
//
// Errors: NaN throws Error. A number without a unit does not compile.
//
// Example:
//
//   source.rate_limit(50ms);
//   source.rate_limit(std::chrono::duration<double>(0.05));
//   source.partition(100, {.timeout = std::chrono::seconds::max()});  // unlimited
#pragma once

#include <chrono>
#include <concepts>
#include <string_view>
#include <type_traits>

#include "penstock/detail/real.hpp"
#include "penstock/error.hpp"

namespace penstock {

// The type of all durations in Penstock.
using Duration = std::chrono::nanoseconds;

// A duration that a function or an option takes: at most 100 years.
class Interval : public Duration {
 public:
  // 100 years. Longer durations become this one.
  static constexpr Duration kLongest = std::chrono::hours{24 * 36'500};

  // Zero.
  constexpr Interval() : Duration(0) {}
  // Any std::chrono duration. Throws Error for NaN.
  template <class Rep, class Period>
  constexpr Interval(const std::chrono::duration<Rep, Period>& time)  // NOLINT: implicit by design
      : Duration(limited(time)),
        is_in_months_(Period::den == 1 && Period::num % std::chrono::months::period::num == 0) {}
  // Does not compile: a number needs a unit, such as 10ms.
  template <class Number>
    requires std::is_arithmetic_v<Number>
  constexpr Interval(Number) : Duration(0) {  // NOLINT
    static_assert(!std::is_arithmetic_v<Number>,
                  "times need a unit: write 10ms (using namespace std::chrono_literals)");
  }

  // Converts to milliseconds, rounded up. A template, so that it is never preferred to the conversion to Duration.
  template <std::same_as<std::chrono::milliseconds> Milliseconds>
  constexpr operator Milliseconds() const {  // NOLINT: implicit by design
    return std::chrono::ceil<Milliseconds>(Duration(count()));
  }

  // Whether it was made from months, years or another unit of whole months. The result of arithmetic, such as
  // 2 * interval, is a plain Duration.
  constexpr bool is_in_months() const { return is_in_months_; }

  // Returns the duration, or throws Error if it is zero or negative. `what` begins the message: "rate_limit(): the
  // interval". For functions that take an Interval.
  Duration positive(std::string_view what) const;
  // Returns the duration, or throws Error if it is negative. `what` begins the message.
  Duration not_negative(std::string_view what) const;

 private:
  template <class Rep, class Period>
  static constexpr Duration limited(const std::chrono::duration<Rep, Period>& time) {
    constexpr double kMostSeconds = static_cast<double>(kLongest.count()) / 1e9;
    const double seconds = static_cast<double>(time.count()) * Period::num / Period::den;
    if (detail::is_nan(time.count()))
      throw Error("a duration is not a number (NaN): check the calculation that it comes from");
    if (seconds >= kMostSeconds) return kLongest;
    if (seconds <= -kMostSeconds) return -kLongest;
    if constexpr (std::chrono::treat_as_floating_point_v<Rep>) {
      return std::chrono::round<Duration>(time);
    } else {
      return std::chrono::duration_cast<Duration>(time);
    }
  }

  bool is_in_months_ = false;
};

}  // namespace penstock
