// Makes the object into which a value is decoded. That is usually T(). A class with PENSTOCK_CLASS needs no default
// constructor: its move constructor then gets a Scaffold with blank members. The macro cannot declare a constructor
// instead, because that would take away the implicit one, and the initialisation of an aggregate.
#pragma once

#include <array>
#include <memory>
#include <new>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/codec/class_layout.hpp"
#include "penstock/detail/codec/rejection.hpp"
#include "penstock/detail/invoke.hpp"

namespace penstock::detail {

template <class T>
concept HasDefault = requires { T(); } || std::is_default_constructible_v<T>;
template <class T>
concept HasPrivateDefault = Listed<T> && requires { ClassAccess::construct<T>(); };

// Whether blank<T>() exists, provided that it does for the parts of T.
template <class T>
concept HasBlank = HasDefault<T> || HasPrivateDefault<T> || StandardError<T> || kIs<T, std::pair> ||
                   kIs<T, std::tuple> || (Listed<T> && std::is_move_constructible_v<T>);

template <class T>
T blank();

template <class T>
constexpr ClassLayout layout_of() {
  return {&typeid(T),
          sizeof(T),
          data_size<T>(),
          alignof(T),
          std::is_polymorphic_v<T>,
          std::is_aggregate_v<T> || std::is_trivially_default_constructible_v<T>};
}

template <class T>
void construct_blank(void* address) {
  if constexpr (std::is_array_v<T>) {
    for (auto& item : *static_cast<T*>(address)) construct_blank<std::remove_extent_t<T>>(std::addressof(item));
  } else if constexpr (std::is_abstract_v<T>) {
    static_assert(explain_abstract<T>());  // The member is a reference.
  } else {
    ::new (address) T(detail::blank<T>());
  }
}

// The call is not virtual, because the object may be a base in a Scaffold, whose table has no functions.
template <class T>
__attribute__((no_sanitize("vptr"))) void destroy_blank([[maybe_unused]] void* address) {
  if constexpr (std::is_array_v<T>) {
    for (auto& item : *static_cast<T*>(address)) destroy_blank<std::remove_extent_t<T>>(std::addressof(item));
  } else if constexpr (std::is_class_v<T>) {
    static_cast<T*>(address)->T::~T();
  }
}

template <class T>
T blank_from_scaffold() {
  Scaffold scaffold(layout_of<T>());
  T& source = *static_cast<T*>(scaffold.address());
  detail::apply(
      [&]<class... Member>(Member&... member) {
        scaffold.fill(std::array<MemberPlace, sizeof...(Member)>{MemberPlace{std::addressof(member), sizeof(Member),
                                                                             alignof(Member), &construct_blank<Member>,
                                                                             &destroy_blank<Member>}...});
      },
      detail::listed_members(source));
  return T(std::move(source));
}

template <template <class...> class Tuple, class... Part>
Tuple<Part...> blank_parts(Tuple<Part...>* /*type*/) {
  return Tuple<Part...>(detail::blank<Part>()...);
}

template <class T>
T blank() {
  if constexpr (HasDefault<T>) {
    return T();
  } else if constexpr (HasPrivateDefault<T>) {
    return ClassAccess::construct<T>();
  } else if constexpr (std::is_same_v<T, std::system_error>) {
    return T(std::error_code());
  } else if constexpr (StandardError<T>) {
    return T("");
  } else if constexpr (kIs<T, std::pair> || kIs<T, std::tuple>) {
    return detail::blank_parts(static_cast<T*>(nullptr));
  } else if constexpr (HasBlank<T>) {
    return blank_from_scaffold<T>();
  } else {
    if constexpr (kind_of<T>() == Kind::kRejected) {
      explain_rejection<T>();
    } else {
      static_assert(HasBlank<T>,
                    "type has no default constructor: add one. With PENSTOCK_CLASS it may be private, and only a "
                    "class that cannot be moved needs it.");
    }
    __builtin_unreachable();
  }
}

}  // namespace penstock::detail
