// Chooses the fastest map and set that a type of key allows.
#pragma once

#include <map>
#include <set>
#include <type_traits>

#include "penstock/detail/tables/flat_table.hpp"
#include "penstock/detail/tables/indexed_map.hpp"
#include "penstock/detail/tables/key_hash.hpp"

namespace penstock::detail {

// A hash table groups keys as their std::hash and == do or, without these, as their < does.
template <class K>
concept FlatKey = Hashable<K> || (insight_into<K>() == Insight::kFull);
template <class K>
concept IndexedKey = !Hashable<K> && (insight_into<K>() == Insight::kParts);

// The entries of a KeyMap and a KeySet never move. Both have these functions of std::map and std::set: size, empty,
// begin, end, find, contains, try_emplace or insert, erase(iterator) and clear.
template <class K, class V>
using KeyMap =
    std::conditional_t<FlatKey<K>, FlatMap<K, V>, std::conditional_t<IndexedKey<K>, IndexedMap<K, V>, std::map<K, V>>>;
template <class K>
using KeySet = std::conditional_t<FlatKey<K>, FlatSet<K>, std::set<K>>;

// Searches without inlining, which compiles faster. Use it for searches that not every element needs.
template <class Map, class K>
[[gnu::noinline]] auto find_out_of_line(Map& map, const K& key) {
  return map.find(key);
}

}  // namespace penstock::detail
