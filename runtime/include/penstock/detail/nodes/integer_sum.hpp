// The partial results of sum() for integers and durations. Like those of floating-point numbers (exact_sum.hpp), they
// give the same result, or the same error, however the numbers are ordered or divided among workers.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <type_traits>

#include "penstock/detail/codec/coder.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// An encoded IntegerSum is usually one number. If that is this mark, two further numbers follow: see
// runtime/persist/state-file.md.
inline constexpr std::int64_t kLongSumMark = -0x7A50'656E'73C9'3B1D;

// Whether V is a duration that counts in integers of up to 64 bits.
template <class V>
inline constexpr bool kIsWholeDuration = false;
template <class Rep, class Period>
inline constexpr bool kIsWholeDuration<std::chrono::duration<Rep, Period>> =
    std::is_integral_v<Rep> && sizeof(Rep) <= sizeof(std::int64_t);

// Adds values of type V exactly, so a partial sum may exceed that type. V is an integer of 64 bits, or a duration. The
// value is low_ + carries_ * 2^64.
template <class V>
class IntegerSum {
  static constexpr auto count_of(V value) {
    if constexpr (kIsWholeDuration<V>) {
      return value.count();
    } else {
      return value;
    }
  }

 public:
  using Count = decltype(count_of(V()));

  IntegerSum() = default;
  explicit IntegerSum(V value) : low_(count_of(value)) {}

  friend IntegerSum operator+(IntegerSum a, IntegerSum b) {
    a.carries_ += b.carries_;
    if (__builtin_add_overflow(a.low_, b.low_, &a.low_)) [[unlikely]]
      a.carries_ += b.low_ > 0 ? 1 : ~std::uint64_t{0};
    return a;
  }

  // Throws Error if the sum does not fit into V.
  V value() const {
    if (fits()) return V(static_cast<Count>(low_));
    throw Error(kIsWholeDuration<V>
                    ? "sum(): the sum does not fit into the type of the durations. Add up durations with "
                      "a larger unit, or std::chrono::duration<double>"
                    : "sum(): overflow: the sum does not fit into an integer of 64 bits. Add up double or long "
                      "double values instead. For a checksum, write an aggregate whose combine() adds");
  }

  void encode(std::string& out) const {
    const bool is_long = !fits() || low_ == kMark;
    Coder<Count>::encode(is_long ? kMark : static_cast<Count>(low_), out);
    if (!is_long) return;
    Coder<Low>::encode(low_, out);
    Coder<std::uint64_t>::encode(carries_, out);
  }
  bool decode(Decoder& in) {
    Count count = 0;
    if (!in.bytes(&count, sizeof count)) return false;
    *this = IntegerSum(V(count));
    return count != kMark || (in.bytes(&low_, sizeof low_) && in.bytes(&carries_, sizeof carries_));
  }

 private:
  using Low = std::conditional_t<std::is_signed_v<Count>, std::int64_t, std::uint64_t>;
  // A narrow type has no improbable value, except at the end of its range.
  static constexpr Count kMark =
      sizeof(Count) == sizeof(Low) ? static_cast<Count>(kLongSumMark) : std::numeric_limits<Count>::max();

  bool fits() const { return carries_ == 0 && low_ == static_cast<Count>(low_); }

  Low low_ = 0;
  // This number may be negative, in two's complement. It is unsigned so that a damaged state cannot overflow it.
  std::uint64_t carries_ = 0;
};

using SignedSum = IntegerSum<std::int64_t>;
using UnsignedSum = IntegerSum<std::uint64_t>;

}  // namespace penstock::detail

template <class V>
struct penstock::Codec<penstock::detail::IntegerSum<V>> {
  static void encode(const detail::IntegerSum<V>& sum, std::string& out) { sum.encode(out); }
  static bool decode(Decoder& in, detail::IntegerSum<V>& sum) { return sum.decode(in); }
  static constexpr const char* kSignature = "{u8;}";
  static std::string signature() { return kSignature; }
};

// State files know a sum as a struct or as a duration, so its signature lacks the prefix of other codecs.
template <class V>
struct penstock::detail::Coder<penstock::detail::IntegerSum<V>, penstock::detail::Kind::kUser> : Codec<IntegerSum<V>> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = sizeof(V);
  static void sign(Signature& out) {
    if constexpr (kIsWholeDuration<V>) {
      out.add<V>();
    } else {
      out.text(Codec<IntegerSum<V>>::kSignature);
    }
  }
};
