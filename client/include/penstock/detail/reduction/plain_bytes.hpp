// Values whose encoding is their memory. transform_reduce() sends and compares arrays of them without encoding them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"

namespace penstock::detail {

template <class T>
std::string_view bytes_in_memory(const T* values, std::size_t count) {
  return {reinterpret_cast<const char*>(values), count * sizeof(T)};
}

// Vectors whose elements cannot share objects, so that each has the same encoding alone as in the vector.
template <class T>
inline constexpr bool kIsVectorOfPlain = false;
template <class T>
inline constexpr bool kIsVectorOfPlain<std::vector<T>> =
    (std::is_trivially_copyable_v<T> || kIsVectorOfPlain<T>)&&!HasCodec<std::vector<T>>;

// Plain bytes, vectors of them, vectors of such vectors, and so on.
template <class T>
inline constexpr bool kIsPlainOrVectorOfIt = kIsPlainBytes<T>;
template <class T>
inline constexpr bool kIsPlainOrVectorOfIt<std::vector<T>> = kIsPlainOrVectorOfIt<T> && !HasCodec<std::vector<T>>;

// Passes the encodings of such values to take(), in pieces.
template <class T, class Take>
[[gnu::always_inline]] inline void for_each_piece(std::span<const T> values, const Take& take) {
  if constexpr (kIsPlainBytes<T>) {
    take(bytes_in_memory(values.data(), values.size()));
  } else {
    for (const T& value : values) {
      const std::uint64_t length = value.size();
      take(bytes_in_memory(&length, 1));
      for_each_piece(std::span(value), take);
    }
  }
}

// Removes `front` from the beginning of `bytes`. Returns false if they begin differently.
inline bool skip_bytes(std::string_view front, std::string_view& bytes) {
  if (!bytes.starts_with(front)) return false;
  bytes.remove_prefix(front.size());
  return true;
}

// The same for the encoding of a plain vector, which is never made as a whole.
template <class T>
bool skip_encoding(const std::vector<T>& values, std::string_view& bytes) {
  const std::uint64_t length = values.size();
  if (!skip_bytes(bytes_in_memory(&length, 1), bytes)) return false;
  if constexpr (kIsPlainBytes<T>) {
    return skip_bytes(bytes_in_memory(values.data(), values.size()), bytes);
  } else if constexpr (kIsVectorOfPlain<T>) {
    for (const T& value : values) {
      if (!skip_encoding(value, bytes)) return false;
    }
    return true;
  } else {
    std::string encoded;
    for (std::size_t i = 0; i < values.size(); ++i) {
      encoded.clear();
      penstock::encode<T>(values[i], encoded);
      if (!skip_bytes(encoded, bytes)) return false;
    }
    return true;
  }
}

}  // namespace penstock::detail
