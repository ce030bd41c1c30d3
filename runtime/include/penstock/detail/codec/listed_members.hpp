// Finds all members of a class with PENSTOCK_CLASS: those of its own list, those that its bases list, and a base that is
// a container or a standard exception. class_registry.hpp defines the macro.
#pragma once

#include <cstddef>
#include <new>
#include <stdexcept>
#include <system_error>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/codec/shapes.hpp"

namespace penstock::detail {

// The list of members as it is written in PENSTOCK_CLASS, and the file in which that stands.
struct ClassText {
  const char* members;
  const char* file;
};

// PENSTOCK_CLASS makes this class a friend, because the macro may stand in a private section.
struct ClassAccess {
  // Its result type names the nearest class with the macro: T itself, or a base.
  template <class T>
  static auto lister() -> decltype(detail::owner_of(&T::penstock_members));

  template <class T>
  static auto members(T& value) {
    return value.penstock_members();
  }
  template <class T>
  static constexpr ClassText text() {
    return T::penstock_text();
  }
  template <class T>
  static auto construct() -> decltype(T()) {
    return T();
  }
  // Unlike T(), it does not clear the padding.
  template <class T>
  static auto construct_in(void* address) -> decltype(::new(address) T) {
    return ::new (address) T;
  }
};

template <class T>
concept Listed = std::is_class_v<T> && std::is_same_v<decltype(ClassAccess::lister<T>()), std::type_identity<T>>;

// Each PENSTOCK_CLASS declares a function penstock_class(Name*, ClassTag<Name>). A call with AnotherTag<T> excludes that of
// T, so overload resolution finds the nearest base with the macro.
template <class T>
struct ClassTag {
  using Type = T;
};
template <class T>
struct AnotherTag {
  template <class Other>
    requires(!std::is_same_v<Other, T>)
  operator ClassTag<Other>() const;  // NOLINT(google-explicit-constructor)
};
template <class T>
using ListedBase = typename decltype(penstock_class(static_cast<T*>(nullptr), AnotherTag<T>()))::Type;
template <class T>
concept HasListedBase = std::is_class_v<T> && requires { typename ListedBase<T>; };
template <class T>
concept InheritsList = !Listed<T> && HasListedBase<T>;

// Its result type names a base such as boost::container::small_vector, which inherits all of its functions.
template <template <class, std::size_t, class...> class Base, class Element, std::size_t kSize, class... Rest>
std::type_identity<Base<Element, kSize, Rest...>> base_with_capacity(const Base<Element, kSize, Rest...>*);

// Its result type names the container of a library from which T derives, or void.
template <class T>
consteval auto find_library_base() {
  if constexpr (requires { T::static_capacity; }) {
    if constexpr (requires {
                    requires LibraryClass<typename decltype(base_with_capacity(std::declval<T*>()))::type>;
                  }) {
      return decltype(base_with_capacity(std::declval<T*>()))();
    } else {
      return std::type_identity<void>();
    }
  } else if constexpr (requires { requires LibraryClass<typename decltype(owner_of(&T::max_size))::type>; }) {
    return decltype(owner_of(&T::max_size))();
  } else if constexpr (requires { requires LibraryClass<typename decltype(owner_of(&T::clear))::type>; }) {
    return decltype(owner_of(&T::clear))();
  } else if constexpr (requires { requires LibraryClass<typename decltype(owner_of(&T::native))::type>; }) {
    return decltype(owner_of(&T::native))();
  } else {
    return std::type_identity<void>();
  }
}
template <class T>
using LibraryBase = typename decltype(find_library_base<T>())::type;

// Its result type names a base such as std::complex<double>, whose function real() is overloaded.
template <class Number, class Owner>
std::type_identity<Owner> complex_base(Number (Owner::*)() const);

// The cast in the style of C also reaches a private base.
template <class Base, class T>
Base& as_base(T& value) {
  static_assert(std::is_base_of_v<Base, T>);
  return (Base&)value;  // NOLINT(google-readability-casting)
}

// Returns a reference to the base that has data but cannot have the macro, if there is one.
template <class T>
auto foreign_base_of([[maybe_unused]] T& value) {
  if constexpr (std::is_base_of_v<std::system_error, T>) {
    return std::tie(as_base<std::system_error>(value));
  } else if constexpr (std::is_base_of_v<std::runtime_error, T>) {
    return std::tie(as_base<std::runtime_error>(value));
  } else if constexpr (std::is_base_of_v<std::logic_error, T>) {
    return std::tie(as_base<std::logic_error>(value));
  } else if constexpr (!std::is_void_v<LibraryBase<T>>) {
    return std::tie(as_base<LibraryBase<T>>(value));
  } else if constexpr (requires { requires LibraryClass<typename decltype(complex_base(&T::real))::type>; }) {
    return std::tie(as_base<typename decltype(complex_base(&T::real))::type>(value));
  } else {
    return std::tuple<>();
  }
}

// Returns references to the members that T and its bases list, those of the bases first.
template <class T>
auto lists_of(T& value) {
  if constexpr (HasListedBase<T>) {
    return std::tuple_cat(detail::lists_of(as_base<ListedBase<T>>(value)), ClassAccess::members(value));
  } else {
    return ClassAccess::members(value);
  }
}

// Returns references to everything that is encoded of a Listed class.
template <class T>
auto listed_members(T& value) {
  if constexpr (HasFields<T>) {
    return std::tuple_cat(T::penstock_fields(value), detail::lists_of(value));
  } else {
    return std::tuple_cat(detail::foreign_base_of(value), detail::lists_of(value));
  }
}

// Like std::tie(), but a const member can be decoded too.
struct TieMembers {
  template <class... Member>
  std::tuple<std::remove_const_t<Member>&...> operator()(Member&... members) const {
    return {const_cast<std::remove_const_t<Member>&>(members)...};
  }
};

// PENSTOCK_CLASS calls it if no reference can refer to one of the members.
template <class Tie>
std::tuple<> explain_untied_member() {
  static_assert(!std::is_same_v<Tie, TieMembers>,
                "PENSTOCK_CLASS cannot list a bit-field or a packed member: move these members into a plain struct, "
                "which needs no list, and list a member of that type. Or specialise penstock::Codec.");
  return {};
}

}  // namespace penstock::detail
