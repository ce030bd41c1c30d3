// Answers at compile time whether a snapshot can contain a value of some type: see is_storable(), at the end.
//
// Nodes ask that for the types of all their keys and states, also in programs that never call persist(). So a type that
// cannot be encoded must give false, and never a compiler error. The concept Encodable does not promise that. This file
// therefore checks the conditions under which Coder<T>, the class that encodes a T, would fail to compile.
#pragma once

#include <concepts>
#include <cstddef>
#include <type_traits>
#include <utility>
#include <variant>

#include "penstock/detail/codec/encoding.hpp"

namespace penstock::detail {

// Whether the functions of Coder<T> compile, provided that those of its parts do. The Kind says how T is encoded, such
// as field by field, as a pointer or as a set.
template <class T, Kind kKind = kind_of<T>()>
consteval bool has_working_coder() {
  if constexpr (kKind == Kind::kRejected ||
                !(std::default_initializable<T> || (Listed<T> && HasBlank<T>) || StandardError<T>)) {
    return false;
  } else if constexpr ((kKind == Kind::kFields || kKind == Kind::kUnit) && !HasFields<T> && !Listed<T> &&
                       !InheritsList<T>) {
    if constexpr (std::is_empty_v<T>)
      return true;
    else
      return can_name_fields<T>(std::make_index_sequence<field_count<T>()>());
  } else if constexpr (kKind == Kind::kPointer) {
    return Complete<typename T::element_type>;
  } else if constexpr (kKind == Kind::kSet || kKind == Kind::kMap) {
    return requires(T& to, typename T::value_type item) { to.emplace_hint(to.end(), std::move(item)), to.size(); };
  } else if constexpr (kKind == Kind::kSequence) {
    return !requires(T& ring) { ring.full(); };  // a decoded ring buffer would have no capacity
  } else if constexpr (kKind == Kind::kVariant) {
    return std::variant_size_v<T> < 256;
  } else {
    return true;
  }
}

template <class T, class... Open>
consteval bool is_storable();

template <class... Open, class... Parts>
consteval bool are_storable(Types<Open...>, Types<Parts...>) {
  return (is_storable<Parts, Open...>() && ...);
}

// Whether a snapshot can contain a T. Call it only in the bodies of functions with a declared return type. The compiler
// instantiates these at the end of the source file, when it knows all specialisations of Codec. `Open` are the types
// whose check has led to T. They end the recursion in a type that contains itself.
template <class T, class... Open>
consteval bool is_storable() {
  if constexpr ((std::is_same_v<T, Open> || ...)) {
    return true;
  } else if constexpr (!requires { sizeof(T); }) {
    return false;
  } else if constexpr (!has_working_coder<T>() || (sizeof...(Open) == 0 && !std::default_initializable<T>)) {
    return false;
  } else {
    return are_storable(Types<T, Open...>(), typename Coder<T>::Parts());
  }
}

// Whether a T can be stored, and its bytes are all that it means. Keys need that, and so does all work that Penstock moves
// to workers without being asked. The same rule for its use applies.
template <class T>
consteval bool is_self_contained() {
  if constexpr (is_storable<T>()) {
    return !has_part<HasIdentity, T>();
  } else {
    return false;
  }
}

// Returns the part of a value that the encoding of T would lose, as the reason why T cannot be stored.
template <class T, class... Open>
consteval Loss first_loss() {
  if constexpr ((std::is_same_v<T, Open> || ...) || !Complete<T>) {
    return Loss::kNone;
  } else if constexpr (kind_of<T>() == Kind::kRejected) {
    return loss_of<std::remove_cv_t<T>>();
  } else if constexpr (!has_working_coder<T>()) {
    return Loss::kNone;
  } else {
    return []<class... Parts>(Types<Parts...>) {
      Loss loss = Loss::kNone;
      ((loss = loss != Loss::kNone ? loss : first_loss<Parts, T, Open...>()), ...);
      return loss;
    }(typename Coder<T>::Parts());
  }
}

}  // namespace penstock::detail
