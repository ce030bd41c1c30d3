// Keys of elements: how a node gets them and stores them.
#pragma once

#include <concepts>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <type_traits>
#include <utility>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/nodes/shown_keys.hpp"
#include "penstock/detail/tables/flat_table.hpp"
#include "penstock/detail/tables/indexed_map.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// A hash table groups keys as their std::hash and == do or, without these, as their < does.
template <class K>
concept FlatKey = Hashable<K> || (insight_into<K>() == Insight::kFull);
template <class K>
concept IndexedKey = !Hashable<K> && (insight_into<K>() == Insight::kParts);

// Their entries never move. They have these functions of std::map and std::set: size, empty, begin, end, find, contains,
// try_emplace or insert, erase(iterator) and clear.
template <class K, class V>
using KeyMap =
    std::conditional_t<FlatKey<K>, FlatMap<K, V>, std::conditional_t<IndexedKey<K>, IndexedMap<K, V>, std::map<K, V>>>;
template <class K>
using KeySet = std::conditional_t<FlatKey<K>, FlatSet<K>, std::set<K>>;

// Calls a key function, and explains at compile time which types cannot be keys.
template <class Key, class T>
struct KeyCall {
  static constexpr bool kOk = std::is_invocable_v<const Key&, const T&>;
  static_assert(kOk || !Known<T>,
                "the key function cannot be called with the element type of the stream: it must be "
                "K key(const T&), and const");
  using K = std::remove_cvref_t<
      typename std::conditional_t<kOk, std::invoke_result<const Key&, const T&>, std::type_identity<int>>::type>;
  static_assert(kCopyable<K>,
                "keys are stored, so they must be copyable: use a key function that returns a copyable type");
  static_assert(Hashable<K> || Ordered<K>,
                "a key must have std::hash and ==, or <: use a key function that returns such a type, "
                "for example std::string or int");
  static constexpr bool kFits = kOk && kCopyable<K> && (Hashable<K> || Ordered<K>);
};
template <class Key, class T>
using KeyOf = typename KeyCall<Key, T>::K;

template <class K>
const K& checked_key(const K& key) {
  if constexpr (std::equality_comparable<K> && !kIsPlainKey<K>) {
    if (!(key == key)) throw Error("a key must equal itself, and NaN does not");
  }
  return key;
}

// Calls the user's key(element), then use(const K&).
template <class Key, class T, class Use>
void call_key(NodeBase& node, Delivery& delivery, const Key& key, const T& element, Use&& use) {
  using Result = std::invoke_result_t<const Key&, const T&>;
  if constexpr (std::is_lvalue_reference_v<Result>) {
    call_user(
        node, delivery, [&] { return std::addressof(detail::invoke(key, element)); },
        [&](auto* made) { use(std::as_const(*made)); });
  } else {
    call_user(
        node, delivery, [&] { return detail::invoke(key, element); }, [&](auto&& made) { use(std::as_const(made)); });
  }
}

// For searches that not every element needs. They share their code, which compiles faster.
template <class Map, class K>
[[gnu::noinline]] auto find_out_of_line(Map& map, const K& key) {
  return map.find(key);
}

}  // namespace penstock::detail
