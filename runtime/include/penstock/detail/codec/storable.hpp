// Decides which types a snapshot can contain. Nodes ask for all of their types, also in programs without persist(). So
// unlike Encodable, the question itself must never be a compiler error.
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

// Whether tie_fields() compiles for an aggregate.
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

// Whether the functions of Coder<T> compile, if those of its parts do.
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
// that contain T.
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
