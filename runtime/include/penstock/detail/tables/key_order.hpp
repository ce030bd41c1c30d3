// Windows emit their results in the order of their keys, so they must sort the entries of a hash table. Comparing the
// keys themselves would miss the cache for most entries. So each key gets a *rank*, a number that is made of its first
// bytes, and the sort reads the keys again only if their ranks are equal.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <type_traits>
#include <vector>

#include "penstock/detail/tables/key_hash.hpp"

namespace penstock::detail {

// Returns the first eight bytes as a big-endian number.
std::uint64_t rank_of_text(const std::string& text);

// Returns the rank of a key. If one key has a lower rank than another, it is also less. It requires kIsPlainKey<K>.
template <class K>
std::uint64_t rank_of_key(const K& key) {
  if constexpr (OwnedString<K>) {
    return rank_of_text(key);
  } else if constexpr (std::is_integral_v<K>) {
    // Flipping the sign bit puts negative numbers before positive ones.
    return static_cast<std::uint64_t>(key) ^ std::uint64_t{std::is_signed_v<K>} << 63U;
  } else {
    // A pair or a tuple has the rank of its first part.
    return detail::rank_of_key(std::get<0>(key));
  }
}

// Sorts the entries by their ranks. comes_first() decides between equal ranks.
void sort_by_rank(std::vector<void*>& entries, std::uint64_t (*rank_of)(void*), bool (*comes_first)(void*, void*));

}  // namespace penstock::detail
