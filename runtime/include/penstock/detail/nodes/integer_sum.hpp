// The partial results of sum() for integers. Like those of floating-point numbers (exact_sum.hpp), they give the same
// result, or the same error, however the numbers are ordered or divided among workers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "penstock/detail/codec/coder.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// A sum of unsigned integers. It is computed modulo 2^64, as in C++, because programs add up hashes in this way.
struct UnsignedSum {
  std::uint64_t bits;

  friend UnsignedSum operator+(UnsignedSum a, UnsignedSum b) { return {a.bits + b.bits}; }
};

// An encoded SignedSum is usually one number. If that is this mark, two further numbers follow: see
// runtime/persist/state-file.md.
inline constexpr std::int64_t kLongSumMark = -0x7A50'656E'73C9'3B1D;

// Adds signed integers exactly, so a partial sum may exceed 64 bits. The value is low_ + carries_ * 2^64.
class SignedSum {
 public:
  SignedSum() = default;
  explicit SignedSum(std::int64_t value) : low_(value) {}

  friend SignedSum operator+(SignedSum a, SignedSum b) {
    a.carries_ += b.carries_;
    if (__builtin_add_overflow(a.low_, b.low_, &a.low_)) [[unlikely]]
      a.carries_ += b.low_ < 0 ? ~std::uint64_t{0} : 1;
    return a;
  }

  // Throws Error if the sum does not fit into 64 bits.
  std::int64_t value() const {
    if (carries_ == 0) return low_;
    throw Error("sum(): the sum does not fit into an integer of 64 bits. Add up double or long double values instead");
  }

  void encode(std::string& out) const {
    const bool is_long = carries_ != 0 || low_ == kLongSumMark;
    Coder<std::int64_t>::encode(is_long ? kLongSumMark : low_, out);
    if (!is_long) return;
    Coder<std::int64_t>::encode(low_, out);
    Coder<std::uint64_t>::encode(carries_, out);
  }
  bool decode(Decoder& in) {
    carries_ = 0;
    if (!in.bytes(&low_, sizeof low_)) return false;
    return low_ != kLongSumMark || (in.bytes(&low_, sizeof low_) && in.bytes(&carries_, sizeof carries_));
  }

 private:
  std::int64_t low_ = 0;
  // This number may be negative, in two's complement. It is unsigned so that a damaged state cannot overflow it.
  std::uint64_t carries_ = 0;
};

}  // namespace penstock::detail

template <>
struct penstock::Codec<penstock::detail::SignedSum> {
  static void encode(const detail::SignedSum& sum, std::string& out) { sum.encode(out); }
  static bool decode(Decoder& in, detail::SignedSum& sum) { return sum.decode(in); }
  static constexpr const char* kSignature = "{u8;}";
  static std::string signature() { return kSignature; }
};

// State files know a sum as a struct, so its signature lacks the prefix of other codecs.
template <>
struct penstock::detail::Coder<penstock::detail::SignedSum, penstock::detail::Kind::kUser> : Codec<SignedSum> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = sizeof(std::int64_t);
  static void sign(Signature& out) { out.text(kSignature); }
};
