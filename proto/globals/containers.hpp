// Recognises the strings and vectors of libstdc++ by their layout.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "globals.pb.h"
#include "proto/globals/memory.hpp"

namespace penstock::proto_globals {

// A string, a vector or a pointer, and the block that it owns.
struct Owner {
  v1::GlobalBlock::Part::Kind kind;
  Word address = 0;
  Word used = 0;  // bytes
  Word capacity = 0;
};

inline Word size_of(v1::GlobalBlock::Part::Kind kind) {
  if (kind == v1::GlobalBlock::Part::POINTER) return kWord;
  if (kind == v1::GlobalBlock::Part::BITS) return sizeof(std::vector<bool>);
  return kind == v1::GlobalBlock::Part::VECTOR ? sizeof(std::vector<char>) : sizeof(std::string);
}

// A std::vector<bool> has the addresses of its first and its last word, each with the number of a bit, and the end of its block.
inline Owner owner_of_bits(std::string_view bytes) {
  const Word first = number_in(bytes, 0);
  const Word last_word = number_in<unsigned>(bytes, 3 * kWord) != 0 ? kWord : 0;
  return {v1::GlobalBlock::Part::BITS, first, number_in(bytes, 2 * kWord) - first + last_word,
          number_in(bytes, 4 * kWord) - first};
}

// `bytes` are those at `address`. A short string points into itself. Otherwise the allocator must confirm both the beginning and
// the capacity of the block, unless the type `is_known`.
inline std::optional<Owner> find_owner(std::string_view bytes, Word address, bool is_known = false) {
  using Part = v1::GlobalBlock::Part;
  const Word first = number_in(bytes, 0);
  const Word second = number_in(bytes, kWord);
  const Word third = number_in(bytes, 2 * kWord);
  const bool fits_string = bytes.size() >= sizeof(std::string);
  if (fits_string && first == address + 2 * kWord && second < 2 * kWord && bytes[2 * kWord + second] == '\0')
    return Owner{Part::SHORT_STRING, 0, second};
  Owner found{Part::VECTOR, first, second - first, third - first};
  if (fits_string && second <= third && third >= 2 * kWord && third < first) {
    found = {Part::STRING, first, second + 1, third + 1};
  } else if (first > second || second > third || first == third) {
    return std::nullopt;
  }
  if (is_known) return found;
  const Word size = size_of_block(first);
  const Word most_unused = size < (Word{128} << 10) ? 48 : Word{64} << 10;  // a large block has whole pages
  return size >= found.capacity && size - found.capacity < most_unused ? std::optional(found) : std::nullopt;
}

}  // namespace penstock::proto_globals
