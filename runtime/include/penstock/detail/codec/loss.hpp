// Decides whether the encoding of a type would lose a part of its values. kind_of() refuses such a type, for tasks,
// states and exchanges alike. If only a value can tell, container_settings.hpp and class_layout.hpp check that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/codec/listed_members.hpp"
#include "penstock/detail/codec/shapes.hpp"

namespace penstock::detail {

enum class Loss : std::uint8_t {
  kNone,
  kFurtherMembers,  // The class has more data than the container, path, complex number or message that it looks like.
  kInheritedList,   // The class adds members to a base that lists its own.
  kCopiedFields,    // penstock_fields() returns copies, so decoding would not change the object.
  kMiscounted,      // Not all fields of the aggregate can be found.
};

// ---- penstock_fields

template <class T>
using FieldsOf = decltype(T::penstock_fields(std::declval<T&>()));

// Whether a part of the result of penstock_fields() is or contains a copy. A type with a Codec and without a default
// constructor is taken for a proxy that refers to a member.
template <class Part>
inline constexpr bool kIsCopy =
    !std::is_reference_v<Part> && !std::is_empty_v<Part> && (!HasCodec<Part> || std::default_initializable<Part>);
template <class... Part>
inline constexpr bool kIsCopy<std::tuple<Part...>> = (kIsCopy<Part> || ...);
template <class First, class Second>
inline constexpr bool kIsCopy<std::pair<First, Second>> = kIsCopy<First> || kIsCopy<Second>;

template <class T>
concept CopiesFields =
    kIsCopy<std::remove_const_t<FieldsOf<T>>> || requires { static_cast<FieldsOf<T> (*)(T)>(&T::penstock_fields); };

// Returns the identifier of the class that declares penstock_fields(), or an empty text if that is an unknown base. A
// pointer to a static function has no class in its type, so only its spelling tells.
template <class T>
consteval std::string_view declarer_of_fields() {
  if constexpr (requires { static_cast<FieldsOf<T> (*)(T&)>(&T::penstock_fields); }) {
    const std::string_view name = spelling_of_function<static_cast<FieldsOf<T> (*)(T&)>(&T::penstock_fields)>();
    return last_identifier(name.substr(0, name.find("::penstock_fields")));
  } else {
    return {};
  }
}

template <class T>
concept OwnsFields = HasFields<T> && (declarer_of_fields<T>() == identifier_of<T>());

// Returns the number of bytes that these members take, if they follow each other after `end` bytes.
template <class... Part>
consteval std::size_t end_of_parts(std::size_t end, std::tuple<Part...>*) {
  ((end = (end + alignof(Part) - 1) / alignof(Part) * alignof(Part) + sizeof(Part)), ...);
  return end;
}
template <class First, class Second>
consteval std::size_t end_of_parts(std::size_t end, std::pair<First, Second>*) {
  return end_of_parts(end, static_cast<std::tuple<First, Second>*>(nullptr));
}

#ifndef __clang__
template <class T>
struct BasesOf {
  using Type = Types<__bases(T)...>;
};
#endif

// Whether T has members that the penstock_fields() of its base does not list. The base may leave out members of its own.
template <class T>
consteval bool outgrows_inherited_fields() {
  constexpr auto* kFields = static_cast<std::remove_cvref_t<FieldsOf<T>>*>(nullptr);
  constexpr std::size_t kEnd = end_of_parts(std::is_polymorphic_v<T> ? sizeof(void*) : 0, kFields);
  // All members of a class with the standard layout are declared in the same class.
  if constexpr (std::is_standard_layout_v<T> || kEnd >= data_size<T>()) {
    return false;
  } else {
#ifdef __clang__
    // This compiler does not tell the bases of a class, so any unlisted data counts.
    return true;
#else
    return []<class... Base>(Types<Base...>) {
      constexpr std::string_view kName = declarer_of_fields<T>();
      return !(
          ((kName.empty() || kName == identifier_of<Base>()) && (std::is_empty_v<Base> || !adds_data<T, Base>())) ||
          ...);
    }(typename BasesOf<T>::Type());
#endif
  }
}

// ---- classes that look like a container, a path, a complex number or a message

// Whether T adds data to the class that declares one of its functions. An empty or abstract base only forwards the call.
template <class T, class Base>
consteval bool outgrows(std::type_identity<Base>) {
  if constexpr (std::is_void_v<Base> || std::is_same_v<T, Base>) {
    return false;
  } else {
    return !std::is_empty_v<Base> && !std::is_abstract_v<Base> && adds_data<T, Base>();
  }
}

// Whether the iterators of T are those of a library or pointers. A check of the value can then find further members.
template <class T>
concept HasKnownIterators = std::is_pointer_v<decltype(std::declval<const T&>().begin())> ||
                            LibraryClass<decltype(std::declval<const T&>().begin())>;

template <class T>
consteval bool has_further_members() {
  if constexpr (ComplexLike<T>) {
    return data_size<T>() > 2 * sizeof(typename T::value_type) + (std::is_polymorphic_v<T> ? sizeof(void*) : 0);
  } else if constexpr (MessageLike<T>) {
    // The class that protoc generates inherits ParseFromArray(), and declares ByteSizeLong().
    if constexpr (requires { owner_of(&T::ByteSizeLong); }) {
      return outgrows<T>(decltype(owner_of(&T::ByteSizeLong))());
    } else if constexpr (requires { owner_of(&T::ParseFromArray); }) {
      return outgrows<T>(decltype(owner_of(&T::ParseFromArray))());
    } else {
      return false;
    }
  } else if constexpr (!std::is_void_v<LibraryBase<T>>) {
    return outgrows<T>(std::type_identity<LibraryBase<T>>());
  } else if constexpr (requires {
                         requires std::default_initializable<typename decltype(owner_of(&T::clear))::type>;
                         requires std::is_aggregate_v<T> || !HasKnownIterators<T>;
                       }) {
    return outgrows<T>(decltype(owner_of(&T::clear))());
  } else {
    return false;
  }
}

template <class T>
consteval Loss loss_of() {
  if constexpr (!std::is_class_v<T>) {
    return Loss::kNone;
  } else if constexpr (HasFields<T>) {
    if constexpr (CopiesFields<T>) {
      return Loss::kCopiedFields;
    } else if constexpr (Listed<T> || OwnsFields<T>) {
      return Loss::kNone;
    } else {
      return outgrows_inherited_fields<T>() ? Loss::kInheritedList : Loss::kNone;
    }
  } else if constexpr (LibraryClass<T> || Listed<T>) {
    return Loss::kNone;
  } else if constexpr (InheritsList<T>) {
    return adds_data<T, ListedBase<T>>() ? Loss::kInheritedList : Loss::kNone;
  } else if constexpr (SequenceLike<T> || MapLike<T> || SetLike<T> || PathLike<T> || ComplexLike<T> || MessageLike<T>) {
    return has_further_members<T>() ? Loss::kFurtherMembers : Loss::kNone;
  } else if constexpr (PlainAggregate<T>) {
    return is_miscounted<T>() ? Loss::kMiscounted : Loss::kNone;
  } else {
    return Loss::kNone;
  }
}

}  // namespace penstock::detail
