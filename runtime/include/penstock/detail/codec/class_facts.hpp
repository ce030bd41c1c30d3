// Facts about a class that the type traits of the standard library do not tell: where it is declared, which class
// declares one of its members, and where its data ends. The codec needs them to notice members that it would lose.
#pragma once

#include <cstddef>
#include <string_view>
#include <type_traits>

// g++ leaves the namespaces of a function out of the names in its spelling, so these functions have their own.
namespace penstock_spelling {

// Returns the name of T as the compiler prints it, followed by some other text.
template <class T>
consteval const char* spelling_of() {
  const char* text = __PRETTY_FUNCTION__;
  while (*text != '=') ++text;
  return text + 2;
}

// The same for a pointer to a function.
template <auto kFunction>
consteval const char* spelling_of_function() {
  return __PRETTY_FUNCTION__;
}

}  // namespace penstock_spelling

namespace penstock::detail {

template <class... Ts>
struct Types {};

using penstock_spelling::spelling_of;
using penstock_spelling::spelling_of_function;

consteval bool is_library_name(std::string_view name) {
  return name.starts_with("std::") || name.starts_with("__gnu_") || name.starts_with("absl::") ||
         name.starts_with("boost::") || name.starts_with("google::") || name.starts_with("penstock::detail::");
}

// The containers of these libraries are known to consist only of their elements and their comparators.
template <class T>
concept LibraryClass = is_library_name(spelling_of<T>());

// Returns the last identifier of a name: "Box" for "geometry::Box<int>".
consteval std::string_view last_identifier(std::string_view name) {
  for (int depth = 0; !name.empty() && (depth > 0 || name.back() == '>' || name.back() == ' '); name.remove_suffix(1)) {
    depth += name.back() == '>' ? 1 : name.back() == '<' ? -1 : 0;
  }
  return name.substr(name.find_last_of(": &") + 1);
}

template <class T>
consteval std::string_view identifier_of() {
  const std::string_view name = spelling_of<T>();
  return last_identifier(name.substr(0, name.size() - 1));
}

// Its result type is the class that declares a member. Only for decltype.
template <class Member, class Owner>
std::type_identity<Owner> owner_of(Member Owner::*);

template <class T>
struct AfterMember {
  [[no_unique_address]] T value;
  char next;
};
template <class T>
struct AfterBase : T {
  char next;
};

// Returns the size of T without the padding at its end, in which a derived class may place its members.
template <class T>
consteval std::size_t data_size() {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Winvalid-offsetof"
  if constexpr (std::is_abstract_v<T>) {
    return offsetof(AfterBase<T>, next);
  } else {
    return offsetof(AfterMember<T>, next);
  }
#pragma GCC diagnostic pop
}

// Whether T has data members that its base lacks. A pointer to virtual functions is not data.
template <class T, class Base>
consteval bool adds_data() {
  constexpr bool kAddsVirtuals = std::is_polymorphic_v<T> && !std::is_polymorphic_v<Base>;
  constexpr std::size_t kBefore = alignof(Base) > sizeof(void*) ? alignof(Base) : sizeof(void*);
  return data_size<T>() > data_size<Base>() + (kAddsVirtuals ? kBefore : 0);
}

}  // namespace penstock::detail
