// The tokens of the elements in a window, and one token that holds them all. Elements with a token cost O(1) amortised,
// others nothing.
//
// The callback of a token may emit again. So this class never releases tokens itself; it returns them to the caller,
// who releases them last.
#pragma once

#include <cstdint>

#include "penstock/detail/owned.hpp"
#include "penstock/token.hpp"

namespace penstock::detail {

// Elements are numbered in the order of arrival.
class WindowTokens {
 public:
  WindowTokens();
  ~WindowTokens();

  void add(std::uint64_t number, const Token& token) {
    if (token) append(number, token);
  }

  // Removes the elements before this one, and returns a token that holds them.
  Token drop_before(std::uint64_t number) { return held_ ? drop_held_before(number) : Token(); }
  Token drop_all();

  bool any() const { return static_cast<bool>(held_); }
  Token joined() const { return held_ ? total() : Token(); }

 private:
  struct Held;

  void append(std::uint64_t number, const Token& token);
  Token drop_held_before(std::uint64_t number);
  Token total() const;

  Owned<Held> held_;  // null if no element in the window has a token
};

}  // namespace penstock::detail
