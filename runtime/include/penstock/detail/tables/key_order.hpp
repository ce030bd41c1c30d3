// Windows emit their results in the order of their keys, so they must sort the entries of a hash table. Comparing the
// keys themselves would miss the cache for most entries. So each key is divided into *ranks*, which are numbers that
// compare as the key does. The sort orders by the first rank, and reads the next one only for keys with equal ranks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/tables/key_hash.hpp"

namespace penstock::detail {

// Each rank of a text has this many of its bytes. The last byte says how many of them exist, and whether more follow.
inline constexpr std::size_t kBytesInRank = 7;

// Stores the rank with this index, and returns true. If the key has fewer ranks, it subtracts their number from
// `index`.
bool find_rank(const std::string& text, std::size_t& index, std::uint64_t& rank);

template <class K>
  requires(!OwnedString<K>)
bool find_rank(const K& key, std::size_t& index, std::uint64_t& rank) {
  if constexpr (std::is_integral_v<K>) {
    if (index > 0) return --index, false;
    // Flipping the sign bit puts negative numbers before positive ones.
    rank = static_cast<std::uint64_t>(key) ^ std::uint64_t{std::is_signed_v<K>} << 63U;
    return true;
  } else {
    // A pair or a tuple has the ranks of all its parts.
    return [&]<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      return (detail::find_rank(std::get<kIndex>(key), index, rank) || ...);
    }(std::make_index_sequence<std::tuple_size_v<K>>());
  }
}

// Returns a rank of a key, or 0 after the last one. If the earlier ranks of two keys are equal, the key with the lower
// rank is less. It requires kIsPlainKey<K>.
template <class K>
std::uint64_t rank_of_key(const K& key, std::size_t index) {
  std::uint64_t rank = 0;
  detail::find_rank(key, index, rank);
  return rank;
}

// Sorts the entries by their ranks. comes_first() decides between entries whose first few ranks are all equal.
void sort_by_rank(std::vector<void*>& entries, std::uint64_t (*rank_of)(void* entry, std::size_t index),
                  bool (*comes_first)(void*, void*));

}  // namespace penstock::detail
