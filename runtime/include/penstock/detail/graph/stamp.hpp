// The data that travels with an element, besides its value.
#pragma once

#include <utility>

#include "penstock/token.hpp"

namespace penstock::detail {

// A node that stores an element stores Delivery::stamp() too, and gives it back with deliver() or WithStamp.
struct Stamp {
  Stamp() = default;
  Stamp(Token its_token)
      : token(std::move(its_token)) {}  // NOLINT(google-explicit-constructor): custom nodes pass tokens

  // The stamp of an element that was made of two.
  [[gnu::always_inline]] static Stamp join(Stamp a, Stamp b) {
    return Token::join(std::move(a.token), std::move(b.token));
  }

  Token token;
};

}  // namespace penstock::detail
