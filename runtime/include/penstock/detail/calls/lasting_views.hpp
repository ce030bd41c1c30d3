// Lets a key, a projection or a state be a struct of the user with views of texts, or a container of such views. owning.hpp
// cannot replace the views in these types. So a node lets each view point to a text that lasts as long as the program:
// a literal stays as it is, and any other text is copied once.
#pragma once

#include <cstddef>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <variant>

#include "penstock/detail/calls/owning.hpp"

namespace penstock::detail {

// The limit for the memory of the copies, which are never freed.
inline constexpr std::size_t kMostLastingViewBytes = std::size_t{256} << 20;

// Returns `text` if it lasts already, and otherwise a copy with a zero byte after it. Equal texts share one copy. Throws
// Error at the limit. Thread-safe.
PENSTOCK_EXPORT std::string_view lasting_view(std::string_view text);

// Whether make_lasting() reaches all views in a T. The depth is that of finds_views().
template <class T, int kDepth = 6>
consteval bool can_last() {
  constexpr auto kInParts = []<template <class...> class Whole, class... Part>(Whole<Part...>*) {
    return (can_last<Part, kDepth - 1>() && ...);
  };
  if constexpr (!finds_views<std::remove_cv_t<T>, true, kDepth>()) {
    return true;
  } else if constexpr (std::is_reference_v<T> || std::is_const_v<T> || std::is_same_v<T, char*>) {
    return false;
  } else if constexpr (std::is_array_v<T>) {
    return can_last<std::remove_extent_t<T>, kDepth - 1>();
  } else if constexpr (AnyText<T>) {
    return true;
  } else if constexpr (PairOrTuple<T> || kIs<T, std::optional> || kIs<T, std::variant>) {
    return kInParts(static_cast<T*>(nullptr));
  } else if constexpr (MapLike<T> || SetLike<T>) {
    // A view as a key can be replaced in its place, because it keeps its value. A pointer does not.
    using Key = typename T::key_type;
    constexpr bool kKeyFits = (AnyText<Key> && !CharPointer<Key>) || !MayRefer<Key>;
    if constexpr (MapLike<T>) return kKeyFits && can_last<typename T::mapped_type, kDepth - 1>();
    return kKeyFits;
  } else if constexpr (kIsStdArray<T> || SequenceLike<T>) {
    return can_last<typename T::value_type, kDepth - 1>();
  } else if constexpr (PlainStruct<T>) {
    return [kInParts]<class... Field>(std::tuple<Field&...>*) {
      return kInParts(static_cast<Types<Field...>*>(nullptr));
    }(static_cast<TiedFields<T>*>(nullptr));
  } else {
    return false;
  }
}

// Whether T has views, and make_lasting() can handle all of them.
template <class T>
concept CanLast = MayRefer<T> && (can_last<T>());

// Copies the C strings of one value. A pointer into the previous string, such as the end of a token, stays in it.
class PENSTOCK_EXPORT LastingStrings {
 public:
  const char* copy(const char* text);

 private:
  const char* previous_ = nullptr;
  std::string_view previous_copy_;
};

template <class T>
void make_lasting([[maybe_unused]] T& value, [[maybe_unused]] LastingStrings& strings) {
  [[maybe_unused]] const auto in_each = [&](auto&... part) { (detail::make_lasting(part, strings), ...); };
  if constexpr (!MayRefer<std::remove_cv_t<T>>) {
    return;
  } else if constexpr (std::is_const_v<T>) {
    in_each(const_cast<std::remove_const_t<T>&>(value));  // the key of a set or a map
  } else if constexpr (CharPointer<T>) {
    if (value != nullptr) value = strings.copy(value);
  } else if constexpr (TextView<T>) {
    if (!value.empty()) value = T(lasting_view({value.data(), value.size()}).data(), value.size());
  } else if constexpr (kIs<T, std::optional>) {
    if (value) in_each(*value);
  } else if constexpr (kIs<T, std::variant>) {
    std::visit(in_each, value);
  } else if constexpr (PairOrTuple<T>) {
    detail::apply(in_each, value);
  } else if constexpr (std::is_array_v<T> || kIsStdArray<T> || ContainerLike<T>) {
    for (auto& item : value) in_each(item);
  } else {
    detail::visit_fields(value, in_each);
  }
}

// Lets all views in a value point to lasting texts.
template <class T>
void make_lasting(T& value) {
  LastingStrings strings;
  detail::make_lasting(value, strings);
}

// Returns the value with lasting views, if it can have these.
template <class T>
T lasting(T value) {
  if constexpr (CanLast<T>) detail::make_lasting(value);
  return value;
}

}  // namespace penstock::detail
