// Lets users' functions return views, although nodes store their results. For example, a key function may return a
// std::string_view into its element, but the element is gone after the call. The same holds for projections, partial
// results and states.
//
// Owning<T> is the type that a node stores instead of T: a string for a text view, a std::vector for a std::span, and
// so on, also within pairs, tuples and optionals. owning_copy() makes such a value. HasViews and MayRefer, at the end,
// detect views in any type, so that nodes can refuse those that cannot be replaced.
#pragma once

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "penstock/detail/codec/copied_text.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/tables/key_hash.hpp"

namespace penstock::detail {

template <class T>
concept CharPointer = OneOf<T, const char*, char*>;

// Matches std::string_view, and the similar types of Abseil and Boost.
template <class T>
concept TextView = requires(T& text) {
  typename T::traits_type;
  text.remove_prefix(1);
};

// Matches a group of a regular expression.
template <class T>
concept SubMatch = requires(const T& group) {
  group.matched;
  { group.str() } -> std::same_as<std::string>;
};

// Matches the reference to an item of std::vector<bool> or std::bitset.
template <class T>
concept BitReference = std::is_convertible_v<const T&, bool> && requires(T& bit) { bit.flip(); };

// Matches std::span, and the views of <ranges>.
template <class T>
concept RangeView = std::ranges::enable_view<T> && std::ranges::input_range<const T>;

template <class T>
concept PairOrTuple = kIs<T, std::pair> || kIs<T, std::tuple>;

template <class T>
struct OwningOf {
  using Type = T;
};
// The type of a copy of T that refers to nothing. For most types, that is T without its const and its reference.
template <class T>
using Owning = typename OwningOf<std::remove_cvref_t<T>>::Type;

template <CharPointer T>
struct OwningOf<T> {
  using Type = CopiedText<const char*>;
};
template <TextView T>
struct OwningOf<T> {
  using Letter = typename T::value_type;
  using Type = std::conditional_t<std::is_same_v<Letter, char>, CopiedText<T>, std::basic_string<Letter>>;
};
template <SubMatch T>
struct OwningOf<T> {
  using Type = std::string;
};
template <BitReference T>
struct OwningOf<T> {
  using Type = bool;
};
template <RangeView T>
  requires(!TextView<T>)
struct OwningOf<T> {
  using Type = std::vector<Owning<std::ranges::range_value_t<const T>>>;
};
template <class T, std::size_t kSize>
struct OwningOf<T[kSize]> {
  using Type = std::conditional_t<std::is_same_v<T, char>, std::string, std::array<Owning<T>, kSize>>;
};
template <class T, std::size_t kSize>
struct OwningOf<std::array<T, kSize>> {
  using Type = std::array<Owning<T>, kSize>;
};
template <class T>
struct OwningOf<std::vector<T>> {
  using Type = std::vector<Owning<T>>;
};
template <class T>
struct OwningOf<std::reference_wrapper<T>> {
  using Type = Owning<T>;
};
template <class T>
struct OwningOf<std::optional<T>> {
  using Type = std::optional<Owning<T>>;
};
template <class A, class B>
struct OwningOf<std::pair<A, B>> {
  using Type = std::pair<Owning<A>, Owning<B>>;
};
template <class... Part>
struct OwningOf<std::tuple<Part...>> {
  using Type = std::tuple<Owning<Part>...>;
};

// Whether T needs no replacement.
template <class T>
concept IsOwning = std::is_same_v<Owning<T>, std::remove_cvref_t<T>>;

// Matches the types that hold or view a text of char: strings, pointers, views and arrays.
template <class T>
concept AnyText = OwnedString<T> || CharPointer<T> || (TextView<T> && kIsCopiedText<Owning<T>>) ||
                  (std::is_bounded_array_v<T> && std::is_same_v<Owning<T>, std::string>);

// Returns the characters of any such text. An array of char ends at its first zero byte, if it has one.
template <AnyText T>
std::string_view letters_of(const T& text) {
  if constexpr (CharPointer<T>) {
    return CopiedText<const char*>::text_of(text);
  } else if constexpr (std::is_array_v<T>) {
    return {text, std::find(text, text + sizeof text, '\0')};
  } else {
    return {text.data(), text.size()};
  }
}

// Converts a value to Owning<T>, and copies the data that its views refer to.
template <class T>
Owning<T> owning_copy(T&& value) {
  using From = std::remove_cvref_t<T>;
  using To = Owning<T>;
  if constexpr (IsOwning<From> || BitReference<From> || SubMatch<From>) {
    return std::forward<T>(value);
  } else if constexpr (AnyText<From>) {
    return To(detail::letters_of<From>(value));
  } else if constexpr (kIs<From, std::reference_wrapper>) {
    return detail::owning_copy(value.get());
  } else if constexpr (kIs<From, std::optional>) {
    return value ? To(std::in_place, detail::owning_copy(*std::forward<T>(value))) : To();
  } else if constexpr (PairOrTuple<From>) {
    return detail::apply([](auto&&... part) { return To(detail::owning_copy(std::forward<decltype(part)>(part))...); },
                         std::forward<T>(value));
  } else if constexpr (kIsStdArray<To>) {
    return [&]<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      return To{detail::owning_copy(value[kIndex])...};
    }(std::make_index_sequence<std::tuple_size_v<To>>());
  } else {
    To items;
    for (const auto& item : std::as_const(value)) items.push_back(detail::owning_copy(item));
    return items;
  }
}

// Returns function(element) as an owning value. A result that is owning already is not copied, and may be a reference.
template <class F, class T>
[[gnu::always_inline]] inline decltype(auto) owning_result(const F& function, const T& element) {
  if constexpr (IsOwning<InvokeResult<const F&, const T&>>) {
    return detail::invoke(function, element);
  } else {
    return detail::owning_copy(detail::invoke(function, element));
  }
}

// ---- types that refer to other memory

// Guesses whether a struct has a member that is a reference, because the language has no test for that. Hardly any
// other key has all of these properties.
template <class T>
concept HasReferenceMember = std::is_class_v<T> && std::is_aggregate_v<T> && !std::is_default_constructible_v<T> &&
                             !std::is_move_assignable_v<T> && !std::is_standard_layout_v<T>;

// Whether T or one of its parts refers to other memory. The search cannot look into a class with private members. The
// depth ends it in types that contain themselves. kIsStrict selects between HasViews and MayRefer, below.
template <class T, bool kIsStrict, int kDepth>
consteval bool finds_views() {
  // Searches the template arguments of a type, such as A and B of std::pair<A, B>. The pointer only carries the type.
  constexpr auto kInParts = []<template <class...> class Whole, class... Part>(Whole<Part...>*) {
    return (finds_views<std::remove_cv_t<Part>, kIsStrict, kDepth - 1>() || ...);
  };
  if constexpr (std::is_reference_v<T>) {
    return true;
  } else if constexpr (!requires { sizeof(T); } || std::is_scalar_v<T> || OwnedString<T> || kDepth == 0) {
    // The search ends here: at an incomplete type, a number, a pointer, a string, or the depth limit.
    return kIsStrict && CharPointer<T>;
  } else if constexpr (std::is_array_v<T>) {
    return finds_views<std::remove_cv_t<std::remove_extent_t<T>>, kIsStrict, kDepth - 1>();
  } else if constexpr (PairOrTuple<T> || kIs<T, std::optional> || kIs<T, std::variant>) {
    return kInParts(static_cast<T*>(nullptr));
  } else if constexpr (kIsStdArray<T> || ContainerLike<T>) {
    return finds_views<std::remove_cv_t<typename T::value_type>, kIsStrict, kDepth - 1>();
  } else if constexpr (!IsOwning<T> || std::ranges::enable_view<T> || (kIsStrict && HasReferenceMember<T>)) {
    return true;
  } else if constexpr (PlainStruct<T>) {
    // TiedFields<T> is a tuple of references to the struct's fields, from which the lambda deduces their types.
    return [kInParts]<class... Field>(std::tuple<Field&...>*) {
      return kInParts(static_cast<Types<Field...>*>(nullptr));
    }(static_cast<TiedFields<T>*>(nullptr));
  } else {
    return false;
  }
}

// Whether T is or contains a view or a reference.
template <class T>
concept HasViews = finds_views<T, false, 6>();
// Works like HasViews, but also counts const char*, and structs that seem to have a reference as a member. HasViews
// allows these because in a state they mostly refer to literals and to objects that last as long as the program.
template <class T>
concept MayRefer = finds_views<T, true, 6>();

// Whether a node can keep an Owning<T>, and still give its function a T.
template <class T>
concept KeptAsCopy = !IsOwning<T> && std::is_constructible_v<T, const Owning<T>&>;

}  // namespace penstock::detail
