// Random numbers from the kernel, for secrets and unique names.
#pragma once

#include <sys/random.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "proto/text.hpp"

namespace penstock::proto_random {

inline void fill(void* bytes, std::size_t count) {
  std::size_t have = 0;
  while (have < count) {
    const ssize_t got = getrandom(static_cast<char*>(bytes) + have, count - have, 0);
    if (got < 0 && errno != EINTR) std::abort();
    if (got > 0) have += static_cast<std::size_t>(got);
  }
}

inline std::uint64_t number() {
  std::uint64_t value = 0;
  fill(&value, sizeof value);
  return value;
}

// Returns random lower-case letters and digits. Each has five random bits.
inline std::string letters(std::size_t count) {
  constexpr std::array<char, 33> kLetters{"abcdefghijkmnpqrstuvwxyz23456789"};  // without l, o, 0 and 1
  std::string text(count, '\0');
  fill(text.data(), count);
  for (char& letter : text) letter = kLetters[static_cast<unsigned char>(letter) % 32];
  return text;
}

// Returns a new secret with 160 random bits.
inline std::string token() { return letters(32); }

// Returns a name such as "host-4711-k3x9q2", which is unique even among containers that reuse process ids.
inline std::string name_of_process(std::string_view what) {
  constexpr std::size_t kMostOfIt = 200;
  return std::string(proto_text::beginning(what, kMostOfIt)) + "-" + std::to_string(getpid()) + "-" + letters(6);
}

}  // namespace penstock::proto_random
