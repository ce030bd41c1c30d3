// Returns references to the fields of an aggregate, without help from its author.
//
// It does the same as Boost.PFR. We do not use that library because users would need Boost to compile their programs,
// its errors are hard to read, and it compiles more slowly. This version relies on structured bindings, and on `{}`
// initialising exactly one field, even if that is an array or an aggregate. It does not support anonymous unions, base
// classes and fields without a default constructor. Bit-fields and packed fields can only be copied: see packed_fields.hpp.
#pragma once

#include <concepts>
#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/codec/class_facts.hpp"

namespace penstock::detail {

inline constexpr std::size_t kMaxFields = 32;

// clang-format off
#define PENSTOCK_BRACES_1 {}
#define PENSTOCK_BRACES_2 PENSTOCK_BRACES_1, {}
#define PENSTOCK_BRACES_3 PENSTOCK_BRACES_2, {}
#define PENSTOCK_BRACES_4 PENSTOCK_BRACES_3, {}
#define PENSTOCK_BRACES_5 PENSTOCK_BRACES_4, {}
#define PENSTOCK_BRACES_6 PENSTOCK_BRACES_5, {}
#define PENSTOCK_BRACES_7 PENSTOCK_BRACES_6, {}
#define PENSTOCK_BRACES_8 PENSTOCK_BRACES_7, {}
#define PENSTOCK_BRACES_9 PENSTOCK_BRACES_8, {}
#define PENSTOCK_BRACES_10 PENSTOCK_BRACES_9, {}
#define PENSTOCK_BRACES_11 PENSTOCK_BRACES_10, {}
#define PENSTOCK_BRACES_12 PENSTOCK_BRACES_11, {}
#define PENSTOCK_BRACES_13 PENSTOCK_BRACES_12, {}
#define PENSTOCK_BRACES_14 PENSTOCK_BRACES_13, {}
#define PENSTOCK_BRACES_15 PENSTOCK_BRACES_14, {}
#define PENSTOCK_BRACES_16 PENSTOCK_BRACES_15, {}
#define PENSTOCK_BRACES_17 PENSTOCK_BRACES_16, {}
#define PENSTOCK_BRACES_18 PENSTOCK_BRACES_17, {}
#define PENSTOCK_BRACES_19 PENSTOCK_BRACES_18, {}
#define PENSTOCK_BRACES_20 PENSTOCK_BRACES_19, {}
#define PENSTOCK_BRACES_21 PENSTOCK_BRACES_20, {}
#define PENSTOCK_BRACES_22 PENSTOCK_BRACES_21, {}
#define PENSTOCK_BRACES_23 PENSTOCK_BRACES_22, {}
#define PENSTOCK_BRACES_24 PENSTOCK_BRACES_23, {}
#define PENSTOCK_BRACES_25 PENSTOCK_BRACES_24, {}
#define PENSTOCK_BRACES_26 PENSTOCK_BRACES_25, {}
#define PENSTOCK_BRACES_27 PENSTOCK_BRACES_26, {}
#define PENSTOCK_BRACES_28 PENSTOCK_BRACES_27, {}
#define PENSTOCK_BRACES_29 PENSTOCK_BRACES_28, {}
#define PENSTOCK_BRACES_30 PENSTOCK_BRACES_29, {}
#define PENSTOCK_BRACES_31 PENSTOCK_BRACES_30, {}
#define PENSTOCK_BRACES_32 PENSTOCK_BRACES_31, {}
#define PENSTOCK_BRACES_33 PENSTOCK_BRACES_32, {}
// Applies X to the number of each field, with AND() between them.
#define PENSTOCK_FIELDS_1(X, AND) X(1)
#define PENSTOCK_FIELDS_2(X, AND) PENSTOCK_FIELDS_1(X, AND) AND() X(2)
#define PENSTOCK_FIELDS_3(X, AND) PENSTOCK_FIELDS_2(X, AND) AND() X(3)
#define PENSTOCK_FIELDS_4(X, AND) PENSTOCK_FIELDS_3(X, AND) AND() X(4)
#define PENSTOCK_FIELDS_5(X, AND) PENSTOCK_FIELDS_4(X, AND) AND() X(5)
#define PENSTOCK_FIELDS_6(X, AND) PENSTOCK_FIELDS_5(X, AND) AND() X(6)
#define PENSTOCK_FIELDS_7(X, AND) PENSTOCK_FIELDS_6(X, AND) AND() X(7)
#define PENSTOCK_FIELDS_8(X, AND) PENSTOCK_FIELDS_7(X, AND) AND() X(8)
#define PENSTOCK_FIELDS_9(X, AND) PENSTOCK_FIELDS_8(X, AND) AND() X(9)
#define PENSTOCK_FIELDS_10(X, AND) PENSTOCK_FIELDS_9(X, AND) AND() X(10)
#define PENSTOCK_FIELDS_11(X, AND) PENSTOCK_FIELDS_10(X, AND) AND() X(11)
#define PENSTOCK_FIELDS_12(X, AND) PENSTOCK_FIELDS_11(X, AND) AND() X(12)
#define PENSTOCK_FIELDS_13(X, AND) PENSTOCK_FIELDS_12(X, AND) AND() X(13)
#define PENSTOCK_FIELDS_14(X, AND) PENSTOCK_FIELDS_13(X, AND) AND() X(14)
#define PENSTOCK_FIELDS_15(X, AND) PENSTOCK_FIELDS_14(X, AND) AND() X(15)
#define PENSTOCK_FIELDS_16(X, AND) PENSTOCK_FIELDS_15(X, AND) AND() X(16)
#define PENSTOCK_FIELDS_17(X, AND) PENSTOCK_FIELDS_16(X, AND) AND() X(17)
#define PENSTOCK_FIELDS_18(X, AND) PENSTOCK_FIELDS_17(X, AND) AND() X(18)
#define PENSTOCK_FIELDS_19(X, AND) PENSTOCK_FIELDS_18(X, AND) AND() X(19)
#define PENSTOCK_FIELDS_20(X, AND) PENSTOCK_FIELDS_19(X, AND) AND() X(20)
#define PENSTOCK_FIELDS_21(X, AND) PENSTOCK_FIELDS_20(X, AND) AND() X(21)
#define PENSTOCK_FIELDS_22(X, AND) PENSTOCK_FIELDS_21(X, AND) AND() X(22)
#define PENSTOCK_FIELDS_23(X, AND) PENSTOCK_FIELDS_22(X, AND) AND() X(23)
#define PENSTOCK_FIELDS_24(X, AND) PENSTOCK_FIELDS_23(X, AND) AND() X(24)
#define PENSTOCK_FIELDS_25(X, AND) PENSTOCK_FIELDS_24(X, AND) AND() X(25)
#define PENSTOCK_FIELDS_26(X, AND) PENSTOCK_FIELDS_25(X, AND) AND() X(26)
#define PENSTOCK_FIELDS_27(X, AND) PENSTOCK_FIELDS_26(X, AND) AND() X(27)
#define PENSTOCK_FIELDS_28(X, AND) PENSTOCK_FIELDS_27(X, AND) AND() X(28)
#define PENSTOCK_FIELDS_29(X, AND) PENSTOCK_FIELDS_28(X, AND) AND() X(29)
#define PENSTOCK_FIELDS_30(X, AND) PENSTOCK_FIELDS_29(X, AND) AND() X(30)
#define PENSTOCK_FIELDS_31(X, AND) PENSTOCK_FIELDS_30(X, AND) AND() X(31)
#define PENSTOCK_FIELDS_32(X, AND) PENSTOCK_FIELDS_31(X, AND) AND() X(32)
#define PENSTOCK_COMMA() ,
#define PENSTOCK_NAME(i) f##i
#define PENSTOCK_NAMES(n) PENSTOCK_FIELDS_##n(PENSTOCK_NAME, PENSTOCK_COMMA)
#define PENSTOCK_EACH_COUNT(X) \
  X(1) X(2) X(3) X(4) X(5) X(6) X(7) X(8) \
  X(9) X(10) X(11) X(12) X(13) X(14) X(15) X(16) \
  X(17) X(18) X(19) X(20) X(21) X(22) X(23) X(24) \
  X(25) X(26) X(27) X(28) X(29) X(30) X(31) X(32)
// clang-format on

// The number of fields, or kMaxFields + 1 if there are more than kMaxFields.
template <class T>
consteval std::size_t field_count() {
#define PENSTOCK_COUNT(n)                                \
  if constexpr (!requires { T{PENSTOCK_BRACES_##n}; }) { \
    return n - 1;                                        \
  } else  // NOLINT(readability/braces)
  if constexpr (std::is_empty_v<T>) {
    return 0;
  } else
    PENSTOCK_EACH_COUNT(PENSTOCK_COUNT)
  PENSTOCK_COUNT(33) { return kMaxFields + 1; }
#undef PENSTOCK_COUNT
}

// Whether the field after the first kCount ones can be initialised with a Value.
template <class T, std::size_t kCount, class Value>
consteval bool takes_after() {
#define PENSTOCK_AFTER(n)                                 \
  if constexpr (kCount == n) {                            \
    return requires { T{PENSTOCK_BRACES_##n, Value()}; }; \
  } else  // NOLINT(readability/braces)
  PENSTOCK_EACH_COUNT(PENSTOCK_AFTER) {
    return requires { T{Value()}; };
  }
#undef PENSTOCK_AFTER
}

// Names the result of std::tie() without instantiating it.
struct TupleTypeOf {
  template <class... Field>
  constexpr std::type_identity<std::tuple<Field&...>> operator()(Field&... /*fields*/) const {
    return {};
  }
};

// clang 14 refuses local names in a requirement, and g++ 12 gives static ones the same symbol.
#ifdef __clang__
#define PENSTOCK_NAMES_STORAGE static
#else
#define PENSTOCK_NAMES_STORAGE
#endif

// Returns std::false_type if a field is a bit-field or is packed. Only for decltype.
template <class T>
auto has_addressable_fields([[maybe_unused]] T& t) {
  constexpr std::size_t kCount = field_count<T>();
#define PENSTOCK_CAN_TIE(n)                                                      \
  if constexpr (kCount == n) {                                                   \
    [[maybe_unused]] PENSTOCK_NAMES_STORAGE auto& [PENSTOCK_NAMES(n)] = t;       \
    return std::bool_constant<requires { TupleTypeOf()(PENSTOCK_NAMES(n)); }>(); \
  } else  // NOLINT(readability/braces)
  PENSTOCK_EACH_COUNT(PENSTOCK_CAN_TIE) { return std::false_type(); }
#undef PENSTOCK_CAN_TIE
#undef PENSTOCK_NAMES_STORAGE
}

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

// Whether field_count() has stopped early, at a field that `{}` cannot initialise.
template <class T>
consteval bool is_miscounted() {
  constexpr std::size_t kCount = field_count<T>();
  return kCount == 0 ? !std::is_empty_v<T>
                     : takes_after<T, kCount, ToAnyValue>() || takes_after<T, kCount, ToAnyReference>();
}

// Whether a structured binding of the fields compiles. kIndex runs over the fields that were counted. The binding does
// not compile if T has more fields than that, or if a field is an anonymous union. takes_after<T, N, V>() asks whether
// the field after the first N can be initialised with a V.
template <class T, std::size_t... kIndex>
consteval bool can_name_fields(std::index_sequence<kIndex...>) {
  return !is_miscounted<T>() && !(takes_after<T, kIndex, ToAnyUnion>() || ...);
}

// Whether tie_fields(), which binds a reference to each field of an aggregate, compiles.
template <class T, std::size_t... kIndex>
consteval bool can_tie_fields(std::index_sequence<kIndex...>) {
  if constexpr (can_name_fields<T>(std::index_sequence<kIndex...>())) {
    return decltype(has_addressable_fields(std::declval<T&>()))::value;
  } else {
    return false;
  }
}

// Converts to any base class of T.
template <class T>
struct AnyBaseOf {
  template <class U>
    requires(std::is_base_of_v<U, T> && !std::same_as<U, T>)
  operator U() const;
};

template <class T>
concept HasBase = requires { T{AnyBaseOf<T>{}}; };

// Returns visit(fields...). It compiles faster than tie_fields().
template <class T, class Visit>
[[gnu::always_inline]] constexpr auto visit_fields(T& t, const Visit& visit) {
  constexpr std::size_t kCount = field_count<std::remove_const_t<T>>();
  static_assert(kCount <= kMaxFields);
#define PENSTOCK_VISIT(n)            \
  if constexpr (kCount == n) {       \
    auto& [PENSTOCK_NAMES(n)] = t;   \
    return visit(PENSTOCK_NAMES(n)); \
  } else  // NOLINT(readability/braces)
  PENSTOCK_EACH_COUNT(PENSTOCK_VISIT) { return visit(); }
#undef PENSTOCK_VISIT
}

// Returns a tuple of references to the fields of `t`.
template <class T>
constexpr auto tie_fields(T& t) {
  return detail::visit_fields(t, [](auto&... fields) { return std::tie(fields...); });
}
template <class T>
using TiedFields = typename decltype(detail::visit_fields(std::declval<T&>(), TupleTypeOf()))::type;

// Its result type lists the declared types of the fields, also of those to which no reference can refer.
template <class T>
auto field_types([[maybe_unused]] T& t) {
  constexpr std::size_t kCount = field_count<T>();
#define PENSTOCK_TYPE(i) decltype(f##i)
#define PENSTOCK_TYPES(n)                                               \
  if constexpr (kCount == n) {                                          \
    [[maybe_unused]] auto& [PENSTOCK_NAMES(n)] = t;                     \
    return Types<PENSTOCK_FIELDS_##n(PENSTOCK_TYPE, PENSTOCK_COMMA)>(); \
  } else  // NOLINT(readability/braces)
  PENSTOCK_EACH_COUNT(PENSTOCK_TYPES) { return Types<>(); }
#undef PENSTOCK_TYPES
#undef PENSTOCK_TYPE
}

// Passes each field to `copier` without a reference, together with its number, which begins at 1. A scalar field gets the
// result of copier.scalar(number, value), and any other field goes to copier.memory(number, address).
template <class T, class Copier>
void copy_fields(T& t, Copier copier) {
  constexpr std::size_t kCount = field_count<T>();
#define PENSTOCK_NOTHING()
#define PENSTOCK_COPY(i)                          \
  if constexpr (std::is_scalar_v<decltype(f##i)>) \
    f##i = copier.scalar(i, f##i);                \
  else                                            \
    copier.memory(i, __builtin_addressof(f##i));
#define PENSTOCK_COPY_ALL(n)                             \
  if constexpr (kCount == n) {                           \
    auto& [PENSTOCK_NAMES(n)] = t;                       \
    PENSTOCK_FIELDS_##n(PENSTOCK_COPY, PENSTOCK_NOTHING) \
  }
  PENSTOCK_EACH_COUNT(PENSTOCK_COPY_ALL)
#undef PENSTOCK_COPY_ALL
#undef PENSTOCK_COPY
#undef PENSTOCK_NOTHING
}

#undef PENSTOCK_BRACES_1
#undef PENSTOCK_BRACES_2
#undef PENSTOCK_BRACES_3
#undef PENSTOCK_BRACES_4
#undef PENSTOCK_BRACES_5
#undef PENSTOCK_BRACES_6
#undef PENSTOCK_BRACES_7
#undef PENSTOCK_BRACES_8
#undef PENSTOCK_BRACES_9
#undef PENSTOCK_BRACES_10
#undef PENSTOCK_BRACES_11
#undef PENSTOCK_BRACES_12
#undef PENSTOCK_BRACES_13
#undef PENSTOCK_BRACES_14
#undef PENSTOCK_BRACES_15
#undef PENSTOCK_BRACES_16
#undef PENSTOCK_BRACES_17
#undef PENSTOCK_BRACES_18
#undef PENSTOCK_BRACES_19
#undef PENSTOCK_BRACES_20
#undef PENSTOCK_BRACES_21
#undef PENSTOCK_BRACES_22
#undef PENSTOCK_BRACES_23
#undef PENSTOCK_BRACES_24
#undef PENSTOCK_BRACES_25
#undef PENSTOCK_BRACES_26
#undef PENSTOCK_BRACES_27
#undef PENSTOCK_BRACES_28
#undef PENSTOCK_BRACES_29
#undef PENSTOCK_BRACES_30
#undef PENSTOCK_BRACES_31
#undef PENSTOCK_BRACES_32
#undef PENSTOCK_BRACES_33
#undef PENSTOCK_FIELDS_1
#undef PENSTOCK_FIELDS_2
#undef PENSTOCK_FIELDS_3
#undef PENSTOCK_FIELDS_4
#undef PENSTOCK_FIELDS_5
#undef PENSTOCK_FIELDS_6
#undef PENSTOCK_FIELDS_7
#undef PENSTOCK_FIELDS_8
#undef PENSTOCK_FIELDS_9
#undef PENSTOCK_FIELDS_10
#undef PENSTOCK_FIELDS_11
#undef PENSTOCK_FIELDS_12
#undef PENSTOCK_FIELDS_13
#undef PENSTOCK_FIELDS_14
#undef PENSTOCK_FIELDS_15
#undef PENSTOCK_FIELDS_16
#undef PENSTOCK_FIELDS_17
#undef PENSTOCK_FIELDS_18
#undef PENSTOCK_FIELDS_19
#undef PENSTOCK_FIELDS_20
#undef PENSTOCK_FIELDS_21
#undef PENSTOCK_FIELDS_22
#undef PENSTOCK_FIELDS_23
#undef PENSTOCK_FIELDS_24
#undef PENSTOCK_FIELDS_25
#undef PENSTOCK_FIELDS_26
#undef PENSTOCK_FIELDS_27
#undef PENSTOCK_FIELDS_28
#undef PENSTOCK_FIELDS_29
#undef PENSTOCK_FIELDS_30
#undef PENSTOCK_FIELDS_31
#undef PENSTOCK_FIELDS_32
#undef PENSTOCK_COMMA
#undef PENSTOCK_NAME
#undef PENSTOCK_NAMES
#undef PENSTOCK_EACH_COUNT

}  // namespace penstock::detail
