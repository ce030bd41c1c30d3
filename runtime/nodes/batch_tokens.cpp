#include "penstock/detail/nodes/batch_tokens.hpp"

#include <utility>

namespace penstock::detail {

BatchTokens::BatchTokens() = default;
BatchTokens::BatchTokens(BatchTokens&&) noexcept = default;
BatchTokens::~BatchTokens() = default;

void BatchTokens::append(const Token& token) {
  if (!tokens_) tokens_.reset(new std::vector<Token>);
  tokens_->push_back(token);
}

Token BatchTokens::take() {
  const auto taken = std::move(tokens_);
  return taken ? Token::join(std::move(*taken)) : Token();
}

}  // namespace penstock::detail
