#include "penstock/detail/nodes/window_tokens.hpp"

#include <utility>

#include "penstock/detail/nodes/fifo.hpp"
#include "penstock/detail/nodes/two_stacks.hpp"

namespace penstock::detail {

struct WindowTokens::Held {
  struct Join {
    const Token& of(const Token& token) const { return token; }
    Token combine(const Token& older, const Token& newer) const { return Token::join(older, newer); }
    const Token& result(const Token& all) const { return all; }
  };

  TwoStacks<Join, Token> tokens;
  Fifo<std::uint64_t> numbers;
};

WindowTokens::WindowTokens() = default;
WindowTokens::~WindowTokens() = default;

void WindowTokens::append(std::uint64_t number, const Token& token) {
  if (!held_) held_.reset(new Held);
  held_->numbers.make_room();
  held_->tokens.append({}, token, false);
  held_->numbers.push(number);
}

Token WindowTokens::drop_held_before(std::uint64_t number) {
  Token dropped;
  while (held_ && held_->numbers.front() < number) {
    dropped = Token::join(std::move(dropped), held_->tokens.drop_oldest({}));
    held_->numbers.pop();
    if (held_->numbers.empty()) held_.reset();
  }
  return dropped;
}

Token WindowTokens::drop_all() {
  Token dropped = joined();
  held_.reset();
  return dropped;
}

Token WindowTokens::total() const { return held_->tokens.total({}); }

}  // namespace penstock::detail
