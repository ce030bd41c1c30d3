#include "penstock/token.hpp"

#include <algorithm>

#include "penstock/detail/graph/viewed_input.hpp"
#include "runtime/graph/tokens/abandoned_tokens.hpp"
#include "runtime/graph/tokens/token_state.hpp"

namespace penstock {
namespace {

using detail::FullToken;
using detail::TokenState;

constinit thread_local int abandoning_scopes = 0;

// If this was the last owner, adds the state to the list `gone`.
FullToken* let_go(Token& token, FullToken* gone) {
  TokenState* state = TokenState::take(token);
  if (state->holders.fetch_sub(1) != 1) return gone;
  if (state->is_ordered()) {
    note_release(*state);
    return gone;
  }
  auto* full = static_cast<FullToken*>(state);
  full->next_gone = gone;
  return full;
}

}  // namespace

detail::AbandonedTokens::AbandonedTokens() { ++abandoning_scopes; }
detail::AbandonedTokens::~AbandonedTokens() { --abandoning_scopes; }

Token::Token(absl::AnyInvocable<void()> released) {
  auto* state = new FullToken;
  state->released = std::move(released);
  state_ = state;
}

Token Token::with_result(absl::AnyInvocable<void(bool)> released) {
  auto* state = new FullToken;
  state->released_with_result = std::move(released);
  return TokenState::adopt(state);
}

void Token::mark_not_done() const {
  if (state_ != nullptr) state_->done.store(false, std::memory_order_relaxed);
}

Token Token::join(std::vector<Token> tokens) {
  std::erase_if(tokens, [](const Token& token) { return !token; });
  if (tokens.empty()) return {};
  if (tokens.size() == 1) return std::move(tokens.front());
  auto* state = new FullToken;
  if (std::ranges::all_of(tokens, &detail::ViewedInput::only_owns)) state->kind = TokenState::Kind::kOnlyOwns;
  state->parts = std::move(tokens);
  return TokenState::adopt(state);
}

Token Token::join(Token a, Token b) {
  if (!a || a.state_ == b.state_) return b;
  if (!b) return a;
  std::vector<Token> both;
  both.reserve(2);
  both.push_back(std::move(a));
  both.push_back(std::move(b));
  return join(std::move(both));
}

Token detail::ViewedInput::owner(absl::AnyInvocable<void()> holder) {
  Token token(std::move(holder));
  TokenState::of(token)->kind = TokenState::Kind::kOnlyOwns;
  return token;
}

bool detail::ViewedInput::only_owns(const Token& token) {
  return token && TokenState::of(token)->kind == TokenState::Kind::kOnlyOwns;
}

Token detail::ViewedInput::owners_in(const Token& token) {
  std::vector<Token> owners;
  for (std::vector<const Token*> left{&token}; token && !left.empty();) {
    const Token& next = *left.back();
    left.pop_back();
    if (only_owns(next)) {
      owners.push_back(next);
    } else if (const TokenState* state = TokenState::of(next); !state->is_ordered()) {
      for (const Token& part : static_cast<const FullToken*>(state)->parts) left.push_back(&part);
    }
  }
  return Token::join(std::move(owners));
}

void Token::acquire() const { state_->holders.fetch_add(1, std::memory_order_relaxed); }

// Iterative, because a long window creates deeply nested joins.
void Token::release() {
  if (abandoning_scopes > 0) mark_not_done();
  FullToken* gone = let_go(*this, nullptr);
  while (gone != nullptr) {
    FullToken* state = std::exchange(gone, gone->next_gone);
    const bool done = state->done.load(std::memory_order_relaxed);
    if (state->released) state->released();
    if (state->released_with_result) state->released_with_result(done);
    for (auto part = state->parts.rbegin(); part != state->parts.rend(); ++part) {
      if (!done) part->mark_not_done();
      gone = let_go(*part, gone);
    }
    delete state;
  }
}

}  // namespace penstock
