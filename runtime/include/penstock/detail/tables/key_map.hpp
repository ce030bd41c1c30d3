// Nodes with keys store their values in a KeyMap or a KeySet. These stand for the fastest container that groups the
// user's type of key correctly. A KeyMap is a FlatMap for a key such as int or std::pair<int, std::string>, an
// IndexedMap for a plain struct that has only a <, and a std::map for other keys without a hash.
#pragma once

#include <map>
#include <type_traits>

#include "penstock/detail/tables/arrival_set.hpp"
#include "penstock/detail/tables/flat_table.hpp"
#include "penstock/detail/tables/indexed_map.hpp"
#include "penstock/detail/tables/key_hash.hpp"

namespace penstock::detail {

// A hash table can hold such a key: either it has std::hash and ==, or its < is known to compare all of its parts.
template <class K>
concept FlatKey = Hashable<K> || (insight_into<K>() == Insight::kFull);
// The parts of such a key can be hashed, but only its < can decide whether two keys are equal.
template <class K>
concept IndexedKey = !Hashable<K> && (insight_into<K>() == Insight::kParts);

// The entries of a KeyMap never move. It has these functions of std::map: size, empty, begin, end, find, contains,
// try_emplace, erase(iterator) and clear.
template <class K, class V>
using KeyMap =
    std::conditional_t<FlatKey<K>, FlatMap<K, V>, std::conditional_t<IndexedKey<K>, IndexedMap<K, V>, std::map<K, V>>>;
// A KeySet has size, begin, end, contains, insert and clear. Its each_after() visits the values that were added last.
template <class K>
using KeySet = std::conditional_t<FlatKey<K>, FlatSet<K>, ArrivalSet<K>>;

// Searches without inlining, which compiles faster. Use it for searches that not every element needs.
template <class Map, class K>
[[gnu::noinline]] auto find_out_of_line(Map& map, const K& key) {
  return map.find(key);
}

}  // namespace penstock::detail
