// A token tells a source that its element is done as soon as nothing holds the token any more. But a window may be
// destroyed with results that it has never emitted. Its elements are then in no result, so a source such as Kafka must
// not commit them. NodePtr (node_life.cpp) therefore destroys such a node within this scope. token.cpp implements it.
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
