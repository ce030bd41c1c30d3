// The tokens of the elements in a batch. It uses no memory while no element has one, which is the usual case.
#pragma once

#include <vector>

#include "penstock/detail/owned.hpp"
#include "penstock/token.hpp"

namespace penstock::detail {

class BatchTokens {
 public:
  BatchTokens();
  BatchTokens(BatchTokens&&) noexcept;
  ~BatchTokens();

  void add(const Token& token) {
    if (token) append(token);
  }
  // Removes all tokens, and returns one that holds them.
  Token take();

 private:
  void append(const Token& token);

  Owned<std::vector<Token>> tokens_;
};

}  // namespace penstock::detail
