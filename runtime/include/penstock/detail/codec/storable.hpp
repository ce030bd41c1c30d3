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

// The next three types stand in for the members of an aggregate, to find out how it can be initialised.
struct ToAnyValue {
  template <class M>
  operator M() const;  // NOLINT: implicit by design
};
struct ToAnyReference {
  template <class M>
  operator M&() const;  // NOLINT
};
struct ToAnyUnion {
  template <class M>
    requires std::is_union_v<M>
  operator M() const;  // NOLINT
};

// Whether tie_fields(), which binds a reference to each field of an aggregate, compiles. kIndex runs over the fields
// that were counted. tie_fields() does not compile if T has more fields than that, or if a field is a union or has no
// address. takes_after<T, N, V>() asks whether the field after the first N can be initialised with a V.
template <class T, std::size_t... kIndex>
consteval bool can_tie_fields(std::index_sequence<kIndex...>) {
  constexpr std::size_t kCount = sizeof...(kIndex);
  if constexpr (takes_after<T, kCount, ToAnyValue>() || takes_after<T, kCount, ToAnyReference>() ||
                (takes_after<T, kIndex, ToAnyUnion>() || ...)) {
    return false;
  } else {
    return decltype(has_addressable_fields(std::declval<T&>()))::value;
  }
}

// Whether the functions of Coder<T> compile, provided that those of its parts do. The Kind says how T is encoded, such
// as field by field, as a pointer or as a set.
template <class T, Kind kKind = kind_of<T>()>
consteval bool has_working_coder() {
  if constexpr (kKind == Kind::kRejected || !std::default_initializable<T>) {
    return false;
  } else if constexpr ((kKind == Kind::kFields || kKind == Kind::kUnit) && !HasFields<T>) {
    if constexpr (std::is_empty_v<T>)
      return true;
    else
      return can_tie_fields<T>(std::make_index_sequence<field_count<T>()>());
  } else if constexpr (kKind == Kind::kPointer) {
    if constexpr (requires { sizeof(typename T::element_type); })
      return !std::is_polymorphic_v<typename T::element_type>;
    else
      return false;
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
  } else if constexpr (!has_working_coder<T>()) {
    return false;
  } else {
    return are_storable(Types<T, Open...>(), typename Coder<T>::Parts());
  }
}

}  // namespace penstock::detail
