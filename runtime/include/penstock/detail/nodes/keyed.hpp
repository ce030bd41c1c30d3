// Keys of elements: how a node gets them and stores them.
#pragma once

#include <concepts>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <type_traits>
#include <unordered_map>
#include <utility>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

template <class K>
concept Hashable = requires(const K& key) {
  { std::hash<K>{}(key) } -> std::convertible_to<std::size_t>;
  { key == key } -> std::convertible_to<bool>;
};

template <class K>
concept Ordered = requires(const K& key) {
  { key < key } -> std::convertible_to<bool>;
};

// A hash table if the key has a hash, otherwise a std::map.
template <class K, class V>
using KeyMap = std::conditional_t<Hashable<K>, std::unordered_map<K, V>, std::map<K, V>>;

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
  if constexpr (std::equality_comparable<K>) {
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

}  // namespace penstock::detail
