// The memory that the copies of a Token share. Only the files in this folder use it.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/token.hpp"
#include "runtime/graph/tokens/token_run.hpp"

namespace penstock::detail {

// Counts the copies of a token. An ordered token (token_run.hpp) is only this, and each other one is a FullToken.
struct TokenState {
  enum class Kind : std::uint8_t {
    kPlain,
    kOnlyOwns,  // It only keeps an input alive: see ViewedInput.
    kOrdered,
  };

  static TokenState* of(const Token& token) { return token.state_; }
  // These two functions pass a counted copy into a token, and out of it.
  static Token adopt(TokenState* state) {
    Token token;
    token.state_ = state;
    return token;
  }
  static TokenState* take(Token& token) { return std::exchange(token.state_, nullptr); }

  bool is_ordered() const { return kind == Kind::kOrdered; }

  std::atomic<std::uint32_t> holders{1};
  std::atomic<bool> done{true};
  Kind kind = Kind::kPlain;
  std::uint16_t index = 0;  // An ordered token has this position in its run.
};

// A token with a callback, or one that holds other tokens.
struct FullToken : TokenState {
  absl::AnyInvocable<void()> released;
  absl::AnyInvocable<void(bool)> released_with_result;
  std::vector<Token> parts;  // None of them is empty.
  // If add_token() has made this token, its first parts are ordered tokens with these ranks, sorted by their sequence.
  std::vector<TokenRank> ranks;
  FullToken* next_gone = nullptr;  // This links the states that are about to be released.
};

// These two functions take the state of an ordered token. The second one must follow the release of its last copy.
TokenRank rank_of(const TokenState& state);
void note_release(TokenState& state);

}  // namespace penstock::detail
