#include "penstock/detail/nodes/batch_tokens.hpp"

#include <algorithm>
#include <utility>

#include "penstock/detail/graph/token_set.hpp"

namespace penstock::detail {

struct BatchTokens::Parts {
  Token tokens;
  EventNanos time = kUntimed;
  std::vector<Delivery> probes;
};

BatchTokens::BatchTokens() = default;
BatchTokens::BatchTokens(BatchTokens&&) noexcept = default;
BatchTokens::~BatchTokens() = default;

void BatchTokens::append(const Token& token, EventNanos time) {
  if (!parts_) parts_.reset(new Parts);
  add_token(parts_->tokens, token);
  parts_->time = std::max(parts_->time, time);
}

void BatchTokens::hold(Delivery& probe) {
  append({}, kUntimed);
  parts_->probes.push_back(probe.hold());
}

void BatchTokens::saves(SavedState& saved) {
  EventNanos time = parts_ ? parts_->time : kUntimed;
  saved.numbers(time);
  add({}, time);
}

Stamp BatchTokens::take() {
  const auto taken = std::move(parts_);
  return taken ? Stamp(std::move(taken->tokens), taken->time) : Stamp();
}

EventNanos BatchTokens::limit(EventNanos watermark) const {
  return parts_ && parts_->time != kUntimed ? std::min(watermark, parts_->time) : watermark;
}

void check_restored_batch(std::size_t elements, std::size_t n) {
  if (elements < n) return;
  throw Error("it has saved an incomplete vector of " + std::to_string(elements) + " elements, but n is now " +
              std::to_string(n) + ". Undo that change");
}

}  // namespace penstock::detail
