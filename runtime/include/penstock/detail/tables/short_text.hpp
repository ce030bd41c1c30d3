// A short string as two numbers. Keys differ in their lengths, so a loop or a call of memcmp() would mispredict a
// branch for most of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

namespace penstock::detail {

inline std::uint64_t eight_bytes_at(const char* bytes) {
  std::uint64_t word = 0;
  std::memcpy(&word, bytes, sizeof word);
  return word;
}

// The bytes of a string, padded with zeros, and its length. Two strings are equal exactly if both numbers are.
struct ShortText {
  static constexpr std::size_t kMostBytes = 15;

  // The text must have at most kMostBytes.
  [[gnu::always_inline]] explicit ShortText(const std::string& text) {
#if defined(_GLIBCXX_USE_CXX11_ABI) && _GLIBCXX_USE_CXX11_ABI
    // Each string of this library owns at least 16 bytes. The compiler must not know that some of them have no value.
    const char* bytes = text.data();
    asm("" : "+r"(bytes));
#else
    char bytes[kMostBytes + 1] = {};
    text.copy(bytes, kMostBytes);
#endif
    const char* const mask = &kMask[kMostBytes - text.size()];
    first = eight_bytes_at(bytes) & eight_bytes_at(mask);
    second = (eight_bytes_at(bytes + 8) & eight_bytes_at(mask + 8)) | text.size() << 56U;
  }
  bool operator==(const ShortText& other) const { return ((first ^ other.first) | (second ^ other.second)) == 0; }

  std::uint64_t first;
  std::uint64_t second;  // Its last byte is the length.

 private:
  [[gnu::visibility("hidden")]] alignas(32) static constexpr char kMask[32] =
      "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff";
};

}  // namespace penstock::detail
