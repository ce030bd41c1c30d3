// Tells the members of a class from its padding, so that class_layout.hpp finds a small member that PENSTOCK_CLASS lacks.
#pragma once

#include <cstddef>
#include <cstring>
#include <memory>
#include <type_traits>
#include <vector>

#include "penstock/detail/codec/class_layout.hpp"
#include "penstock/detail/codec/listed_members.hpp"

namespace penstock::detail {

// Returns a byte for each byte of a T, which is not 0 if it is known to belong to a member. The result may be empty.
template <class T>
std::vector<unsigned char> data_mask() {
  constexpr std::size_t kLargest = 16'384;  // The compiler may write an instruction for each gap.
  // A class with penstock_fields() may leave members out.
  if constexpr (HasFields<T> || std::is_abstract_v<T> || sizeof(T) > kLargest) {
    return {};
  } else {
#if defined(__GNUC__) && !defined(__clang__)
    union Unconstructed {
      Unconstructed() {}
      ~Unconstructed() {}
      T object;
    } memory;
    std::memset(static_cast<void*>(&memory), 0xFF, sizeof(T));
    __builtin_clear_padding(&memory);
    const auto* const bytes = reinterpret_cast<const unsigned char*>(&memory);
    return std::vector<unsigned char>(bytes, bytes + sizeof(T));
#else
    if constexpr (requires { ClassAccess::construct_in<T>(nullptr); } && std::is_destructible_v<T>) {
      return bytes_that_constructor_writes(
          typeid(T), sizeof(T), alignof(T), [](void* address) { ClassAccess::construct_in<T>(address); },
          [](void* address) { static_cast<T*>(address)->T::~T(); });
    } else {
      return {};
    }
#endif
  }
}

}  // namespace penstock::detail
