// Keeps the elements of windows that were never emitted from counting as done. Otherwise a source could commit them,
// although they are in no result.
#pragma once

namespace penstock::detail {

// While this scope exists, each token that its thread releases is marked as not done.
class AbandonedTokens {
 public:
  AbandonedTokens();
  ~AbandonedTokens();
  AbandonedTokens(const AbandonedTokens&) = delete;
  AbandonedTokens& operator=(const AbandonedTokens&) = delete;
};

}  // namespace penstock::detail
