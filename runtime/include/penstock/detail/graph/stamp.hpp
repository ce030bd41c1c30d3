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

  // For an element that is made of several: adds the stamp of one more part.
  void add(const Stamp& part) {
    if (part.token) token = Token::join(std::move(token), part.token);
  }

  Token token;
};

}  // namespace penstock::detail
