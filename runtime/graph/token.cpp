#include "penstock/token.hpp"

#include <algorithm>

#include "penstock/detail/graph/viewed_input.hpp"
#include "runtime/graph/abandoned_tokens.hpp"

namespace penstock {
namespace {
constinit thread_local int abandoning_scopes = 0;
}

detail::AbandonedTokens::AbandonedTokens() { ++abandoning_scopes; }
detail::AbandonedTokens::~AbandonedTokens() { --abandoning_scopes; }

struct Token::State {
  std::atomic<std::size_t> holders{1};
  std::atomic<bool> done{true};  // read by the last holder
  bool only_owns = false;        // see ViewedInput
  absl::AnyInvocable<void()> released;
  absl::AnyInvocable<void(bool)> released_with_result = nullptr;
  std::vector<Token> parts;    // the tokens that were joined; none of them is empty
  State* next_gone = nullptr;  // a list of states to be released
};

Token::Token(absl::AnyInvocable<void()> released) : state_(new State{.released = std::move(released), .parts = {}}) {}

Token Token::with_result(absl::AnyInvocable<void(bool)> released) {
  Token token;
  token.state_ = new State{.released = {}, .released_with_result = std::move(released), .parts = {}};
  return token;
}

void Token::mark_not_done() const {
  if (state_ != nullptr) state_->done.store(false, std::memory_order_relaxed);
}

Token Token::join(std::vector<Token> tokens) {
  std::erase_if(tokens, [](const Token& token) { return !token; });
  if (tokens.empty()) return {};
  if (tokens.size() == 1) return std::move(tokens.front());
  Token joined;
  const bool only_owns = std::ranges::all_of(tokens, &detail::ViewedInput::only_owns);
  joined.state_ = new State{.only_owns = only_owns, .released = {}, .parts = std::move(tokens)};
  return joined;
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
  token.state_->only_owns = true;
  return token;
}

bool detail::ViewedInput::only_owns(const Token& token) { return token && token.state_->only_owns; }

Token detail::ViewedInput::owners_in(const Token& token) {
  std::vector<Token> owners;
  for (std::vector<const Token*> left{&token}; token && !left.empty();) {
    const Token& next = *left.back();
    left.pop_back();
    if (only_owns(next)) {
      owners.push_back(next);
    } else {
      for (const Token& part : next.state_->parts) left.push_back(&part);
    }
  }
  return Token::join(std::move(owners));
}

void Token::acquire() const { state_->holders.fetch_add(1, std::memory_order_relaxed); }

// Iterative, because a long window creates deeply nested joins.
void Token::release() {
  if (abandoning_scopes > 0) mark_not_done();
  State* gone = let_go(*this, nullptr);
  while (gone != nullptr) {
    State* state = std::exchange(gone, gone->next_gone);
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

// If this was the last owner, adds the state to the list `gone`.
Token::State* Token::let_go(Token& token, State* gone) {
  State* state = std::exchange(token.state_, nullptr);
  if (state->holders.fetch_sub(1, std::memory_order_acq_rel) != 1) return gone;
  state->next_gone = gone;
  return state;
}

}  // namespace penstock
