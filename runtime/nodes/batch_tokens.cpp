#include "penstock/detail/nodes/batch_tokens.hpp"

#include <algorithm>
#include <utility>

namespace penstock::detail {

struct BatchTokens::Parts {
  std::vector<Token> tokens;
  EventNanos time = kUntimed;
};

BatchTokens::BatchTokens() = default;
BatchTokens::BatchTokens(BatchTokens&&) noexcept = default;
BatchTokens::~BatchTokens() = default;

void BatchTokens::append(const Token& token, EventNanos time) {
  if (!parts_) parts_.reset(new Parts);
  if (token) parts_->tokens.push_back(token);
  parts_->time = std::max(parts_->time, time);
}

void BatchTokens::saves(SavedState& saved) {
  EventNanos time = parts_ ? parts_->time : kUntimed;
  saved.numbers(time);
  add({}, time);
}

Stamp BatchTokens::take() {
  const auto taken = std::move(parts_);
  return taken ? Stamp(Token::join(std::move(taken->tokens)), taken->time) : Stamp();
}

EventNanos BatchTokens::limit(EventNanos watermark) const {
  return parts_ && parts_->time != kUntimed ? std::min(watermark, parts_->time) : watermark;
}

}  // namespace penstock::detail
