// The slow paths of ExactSum, for sums that two floating-point numbers cannot hold exactly. The remainder then goes
// into a WideNumber, which has as many digits as it needs.
#include "penstock/detail/nodes/exact_sum.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <tuple>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"

namespace penstock::detail {

// A fixed-point number in base 2^32. Each digit has its own sign, so a carry rarely goes far. The range of the
// exponents limits its size: a sum of doubles has fewer than 70 digits.
class WideNumber {
 public:
  static auto penstock_fields(auto& number) { return std::tie(number.first_, number.digits_); }

  // Splits the value into digits, the highest first, and adds each at its position. The value must be finite.
  template <class R>
  void add(R value) {
    if (value == 0) return;
    int position = std::ilogb(value) >> kLogBits;
    for (R left = std::ldexp(value, -position * kBits); left != 0; --position) {
      const auto digit = static_cast<std::int64_t>(left);
      add_at(position, digit);
      left = (left - static_cast<R>(digit)) * static_cast<R>(kBase);
    }
  }
  void add(const WideNumber& other) {
    int position = other.first_;
    for (const std::int64_t digit : other.digits_) add_at(position++, digit);
  }

  // Returns the nearest R to the number times 2^scale. A tie goes to the even one.
  template <class R>
  R rounded(int scale) && {
    const int sign = take_sign();
    if (sign == 0) return 0;
    // Of the number's `width` bits, the lowest `dropped` do not fit into R. The lowest bit that stays is in the digit
    // `last`, and has the value `unit` there.
    const int width =
        (size() - 1) * kBits + static_cast<int>(std::bit_width(static_cast<std::uint64_t>(digits_.back())));
    const int dropped = std::max(0, width - std::numeric_limits<R>::digits);
    const int last = dropped / kBits;
    const std::int64_t unit = std::int64_t{1} << (dropped % kBits);
    // This loop collects the bits that stay. `& -unit` clears those below `unit`.
    R kept = 0;
    for (int i = size() - 1; i >= last; --i)
      kept = kept * static_cast<R>(kBase) + static_cast<R>(i == last ? digits_[i] & -unit : digits_[i]);
    // Round up if the dropped bits are more than half a unit, or exactly half while the kept number is odd.
    if (dropped > 0 && has_bit(dropped - 1) && (has_bit(dropped) || has_bit_below(dropped - 1)))
      kept += static_cast<R>(unit);
    return std::ldexp(sign * kept, (first_ + last) * kBits + scale);
  }

  // Whether a decoded number is within the limits that the other functions assume.
  bool is_valid() const {
    return first_ > -kMostDigits && first_ < kMostDigits && std::ssize(digits_) < kMostDigits &&
           std::ranges::all_of(digits_, [](std::int64_t digit) { return digit > -kBase && digit < kBase; });
  }

 private:
  // A digit has kBits bits. Their number is a power of two, so a shift finds the digit of an exponent.
  static constexpr int kLogBits = 5;
  static constexpr int kBits = 1 << kLogBits;
  static constexpr std::int64_t kBase = std::int64_t{1} << kBits;
  static constexpr int kMostDigits = 2048;  // This is enough for long double.

  int size() const { return static_cast<int>(digits_.size()); }
  bool has_bit(int bit) const { return (digits_[bit / kBits] >> (bit % kBits) & 1) != 0; }
  bool has_bit_below(int bit) const {
    return digits_[bit / kBits] % (std::int64_t{1} << (bit % kBits)) != 0 ||
           std::any_of(digits_.begin(), digits_.begin() + bit / kBits, [](std::int64_t digit) { return digit != 0; });
  }

  // Adds carry * kBase^position, and adds digits at either end as needed.
  void add_at(int position, std::int64_t carry) {
    if (digits_.empty()) first_ = position;
    if (position < first_) {
      digits_.insert(digits_.begin(), first_ - position, 0);
      first_ = position;
    }
    for (int i = position - first_; carry != 0; ++i, carry /= kBase) {
      if (i >= size()) digits_.resize(i + 1);
      carry += digits_[i];
      digits_[i] = carry % kBase;
    }
  }

  void trim() {
    while (!digits_.empty() && digits_.back() == 0) digits_.pop_back();
  }

  // Returns the sign, and leaves the absolute value without negative digits or leading zeros.
  int take_sign() {
    trim();
    if (digits_.empty()) return 0;
    const int sign = digits_.back() < 0 ? -1 : 1;
    std::int64_t borrowed = 0;
    for (std::int64_t& digit : digits_) {
      digit = digit * sign - borrowed;
      borrowed = digit < 0 ? 1 : 0;
      digit += borrowed * kBase;
    }
    trim();
    return sign;
  }

  std::int32_t first_ = 0;  // This is the position of the first and lowest digit.
  std::vector<std::int64_t> digits_;
};

WideNumber* copy_wide_number(const WideNumber& number) { return new WideNumber(number); }
void free_wide_number(WideNumber* number) noexcept { delete number; }

template <class R>
WideNumber& ExactSum<R>::rest() {
  if (rest_ == nullptr) rest_ = new WideNumber();
  return *rest_;
}

// Adds a value whose error does not fit into lost_. It also moves the high bits of lost_ into sum_, so that the next
// errors fit again.
template <class R>
void ExactSum<R>::add_slowly(R value) {
  if (!std::isfinite(value) || !std::isfinite(sum_)) {
    *this = ExactSum(sum_ + value);
    return;
  }
  const R sum = sum_ + value;
  const R error = error_of(sum_, value, sum);
  const R lost = lost_ + error;
  // `high` and `low` are the new sum_ and lost_, and `remainder` is the part that fits into neither. If a step
  // overflows, the whole value goes into the wide number instead.
  const R high = sum + lost;
  const R low = error_of(sum, lost, high);
  const R remainder = error_of(lost_, error, lost);
  if (!std::isfinite(low) || !std::isfinite(remainder)) return rest().add(value);
  if (remainder != 0) rest().add(remainder);
  sum_ = high;
  lost_ = low;
}

template <class R>
ExactSum<R> ExactSum<R>::plus_slowly(const ExactSum& other) const {
  ExactSum all = *this;
  if (other.rest_ != nullptr) all.rest().add(*other.rest_);
  all.add_slowly(other.sum_);
  all.add_slowly(other.lost_);
  return all;
}

template <class R>
R ExactSum<R>::divide_slowly(R count) const {
  // The sign of a NaN would depend on the order of the numbers.
  if (std::isnan(sum_)) return std::numeric_limits<R>::quiet_NaN();
  if (std::isinf(sum_)) return sum_;
  const auto scaled = [this](int scale) {
    WideNumber all = rest_ != nullptr ? *rest_ : WideNumber();
    all.add(sum_);
    all.add(lost_);
    return std::move(all).rounded<R>(scale);
  };
  // A sum may overflow although its mean does not. Then it is scaled down by 2^64 for the division, and up again.
  constexpr int kBitsOfCount = 64;
  const R sum = scaled(0);
  return std::isfinite(sum) ? sum / count : std::ldexp(scaled(-kBitsOfCount) / count, kBitsOfCount);
}

template <class R>
void ExactSum<R>::encode(std::string& out) const {
  if (rest_ == nullptr) return penstock::encode(std::pair(sum_, lost_), out);
  // `whole` is temporary, so the encoder must copy large arrays instead of noting their addresses.
  const LargeRuns::Noting none;
  std::string whole;
  penstock::encode(std::pair(sum_, lost_), whole);
  penstock::encode(*rest_, whole);
  penstock::encode(std::pair(std::numeric_limits<R>::quiet_NaN(), R{kWideSumMark}), out);
  penstock::encode(whole, out);
}

template <class R>
bool ExactSum<R>::decode(Decoder& in) {
  *this = ExactSum();
  if (!in.read(sum_) || !in.read(lost_)) return false;
  if (std::isnan(sum_) && lost_ == kWideSumMark) {
    std::string whole;
    if (!in.read(whole)) return false;
    Decoder parts(whole);
    if (!parts.read(sum_) || !parts.read(lost_) || !parts.read(rest()) || parts.left() > 0 || !rest_->is_valid()) {
      *this = ExactSum();
      return in.fail("invalid sum");
    }
  }
  // Earlier releases have stored a NaN as the error of an infinite sum.
  if (!std::isfinite(sum_) || !std::isfinite(lost_)) *this = ExactSum(sum_);
  return true;
}

template class ExactSum<double>;
template class ExactSum<long double>;

}  // namespace penstock::detail
