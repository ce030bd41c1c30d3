// How elements pass between nodes: small ones in registers, others by reference.
#pragma once

#include <type_traits>

#include "penstock/detail/calls/copyable.hpp"

namespace penstock::detail {

// Whether a node can keep a copy of an element, for a retry or a dead-letter stream.
template <class T>
inline constexpr bool kRetriable = kCopyable<T>;

enum class Passing {
  kRegister,   // by value, without touching memory
  kReference,  // const T&, or T&& for the last downstream
  kMove,       // T&& only, so there can be only one downstream
};

template <class T>
inline constexpr Passing kPassing = [] {
  if (!kCopyable<T>) return Passing::kMove;
  if (std::is_trivially_copyable_v<T> && sizeof(T) <= 2 * sizeof(void*)) return Passing::kRegister;
  return Passing::kReference;
}();

}  // namespace penstock::detail
