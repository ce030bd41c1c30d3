// The checksum of a stored value, which tells whether a task has given the same result again. Workers compute it for each
// large result, so it must be about as fast as a copy. It is no protection against an attacker.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace penstock::proto_values {

// Never returns 0, which stands for an unknown checksum.
inline std::uint64_t checksum_of(std::string_view bytes) {
  constexpr std::uint64_t kMask = 0x9E37'79B9'7F4A'7C15;
  const auto mix = [](std::uint64_t state, std::uint64_t first, std::uint64_t second) {
    const auto product = static_cast<__uint128_t>(first ^ kMask) * (second ^ state);
    return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64U);
  };
  // The processor works on the four lanes at the same time.
  std::uint64_t a = kMask * 3;
  std::uint64_t b = kMask * 5;
  std::uint64_t c = kMask * 7;
  std::uint64_t d = kMask * 11;
  const auto add_block = [&](const char* block) {
    const auto word = [block](std::size_t index) {
      std::uint64_t value = 0;
      std::memcpy(&value, block + index * sizeof value, sizeof value);
      return value;
    };
    // The sums keep the earlier bytes in a lane even if a product is 0.
    a += mix(a, word(0), word(1));
    b += mix(b, word(2), word(3));
    c += mix(c, word(4), word(5));
    d += mix(d, word(6), word(7));
  };
  const std::uint64_t size = bytes.size();
  std::array<char, 64> last{};
  for (; bytes.size() >= last.size(); bytes.remove_prefix(last.size())) add_block(bytes.data());
  bytes.copy(last.data(), bytes.size());
  add_block(last.data());
  return mix(mix(size, a, b), c, d) | 1U;
}

}  // namespace penstock::proto_values
