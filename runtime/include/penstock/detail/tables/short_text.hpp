// Many keys are short strings, such as the names of shops. ShortText turns a string of up to 15 bytes into two numbers,
// so that key_hash.hpp can hash and compare it without a loop. Keys differ in their lengths, so a loop or a call of
// memcmp() would mispredict a branch for most of them.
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
    // Each string of libstdc++ owns at least 16 bytes, so all 16 can be read, and the mask clears those after the text.
    // The asm statement hides from the compiler that these bytes may be uninitialised.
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
  // The mask has 15 bytes of ones, and then zeros. So the 16 bytes from the offset 15 - n on begin with n bytes of
  // ones.
  [[gnu::visibility("hidden")]] alignas(32) static constexpr char kMask[32] =
      "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff";
};

}  // namespace penstock::detail
