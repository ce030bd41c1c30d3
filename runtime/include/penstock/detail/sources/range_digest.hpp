// With persist(), from_iterable() saves how many elements it has emitted, and the next run skips that many. That is
// right only if the range still begins with the same elements. So the source also saves a checksum of them, the
// *digest*, and the next run compares it with its own range.
//
// If a range computes its elements, they may be costly and very many. Its digest is then *sampled*: it covers only the
// elements at the indexes 0 to 16, 32, 64, 128 and so on.
#pragma once

#include <bit>
#include <cstdint>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>

#include "penstock/saved_state.hpp"

namespace penstock::detail {

// Returns the first index from this one on that a sampled digest covers.
constexpr std::uint64_t next_sample(std::uint64_t index) {
  return index <= 16 || index > std::uint64_t{1} << 63U ? index : std::bit_ceil(index);
}

// This is true for std::views::iota, which computes the same elements in each run.
template <class Range>
inline constexpr bool kIsIota = false;
template <class First, class Bound>
inline constexpr bool kIsIota<std::ranges::iota_view<First, Bound>> = true;

// Hashes elements in their order, and ignores those that it cannot read or encode. State files contain the hash, so the
// arithmetic must not change. Not thread-safe.
class RangeDigest {
 public:
  // Names the way in which elements of type T are hashed. Only digests of the same kind can be compared.
  template <class T>
  static std::string kind_of(bool is_sampled) {
    return (kIsText<T>               ? "text"
            : kIsInteger<T>          ? "integer"
            : is_self_contained<T>() ? stored_signature<T>()
                                     : "?") +
           (is_sampled ? " sampled" : "");
  }

  template <class T>
  void add(const T& element) {
    if constexpr (kIsInteger<T>) {
      add_number(static_cast<std::uint64_t>(element));
    } else if constexpr (kIsText<T> && std::is_pointer_v<T>) {
      add_bytes(element != nullptr ? element : "");
    } else if constexpr (kIsText<T>) {
      add_bytes(element);
    } else if constexpr (is_self_contained<T>()) {
      bytes_.clear();
      try {
        Coder<T>::encode(element, bytes_);
      } catch (...) {
        return;
      }
      add_bytes(bytes_);
    }
  }

  // Adds the element at the iterator without moving it.
  template <class T, class Iterator>
  void add_from(Iterator& at) {
    try {
      if constexpr (std::is_same_v<std::remove_cvref_t<decltype(*at)>, T>) {
        add<T>(*at);
      } else if constexpr (std::is_constructible_v<T, decltype(*at)>) {
        add<T>(T(*at));
      }
    } catch (...) {  // the source has skipped this element too
    }
  }

  // Saves the digest, or compares it with the saved one. Before loading, add the first `count` elements again. If they
  // differ from the saved ones, it throws Error. With `may_vary`, it only logs the difference.
  void saves(SavedState& saved, const std::string& kind, std::uint64_t count, bool may_vary);

 private:
  template <class T>
  static constexpr bool kIsInteger = std::is_integral_v<T>;
  template <class T>
  static constexpr bool kIsText =
      std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view> || std::is_same_v<T, const char*>;

  // The factor is 2^64 divided by the golden ratio, which spreads the bits well.
  void add_number(std::uint64_t number) {
    value_ = (value_ ^ number) * 0x9E3779B97F4A7C15;
    value_ ^= value_ >> 32U;
  }
  void add_bytes(std::string_view bytes);

  std::uint64_t value_ = 1;
  std::string bytes_;
};

}  // namespace penstock::detail
