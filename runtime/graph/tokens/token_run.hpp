// A source such as Kafka commits the messages of a partition in their order. So it needs no callback for each message,
// but only the first one that is not done. Its tokens are *ordered*: each has a number in a *sequence*, which is the
// partition, and holds back the commit of all later numbers too. That has three uses:
//
// - The tokens of a run of messages are only counters in one allocation, which the source reads when it commits.
// - A window keeps only the earliest token of each sequence (penstock/detail/graph/token_set.hpp).
// - The results of a block travel with the token of their first message, from which later_token() makes the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "penstock/token.hpp"

namespace penstock::detail {

struct TokenRank {
  std::uint64_t sequence = 0;
  std::uint64_t number = 0;
};
// Returns an id that is unique in the process.
std::uint64_t new_token_sequence();

// Learns that the last copy of an ordered token was released.
class TokenWatcher {
 public:
  virtual ~TokenWatcher() = default;
  // It runs on the thread that has released the token, and must not emit.
  virtual void released(TokenRank rank, bool is_done) = 0;
};

// Makes the tokens for consecutive numbers of one sequence. They may outlive this object. Only one thread may use it, but
// its tokens are as thread-safe as others.
class TokenRun {
 public:
  static constexpr std::size_t kLongest = UINT16_MAX;
  struct Counters;

  TokenRun(std::shared_ptr<TokenWatcher> watcher, TokenRank first, std::size_t size);
  ~TokenRun();
  TokenRun(const TokenRun&) = delete;
  TokenRun& operator=(const TokenRun&) = delete;

  Token token(std::size_t index) const;
  // Returns the first index from `from` to before `end` whose token is held or was not done, or else `end`.
  std::size_t first_unfinished(std::size_t from, std::size_t end) const;
  // Returns for how many indexes a token is held.
  std::size_t held() const;

 private:
  Counters* const counters_;
};

// Returns the token that comes `distance` numbers after this one in its run. For a token that is not ordered, it returns
// a copy.
Token later_token(const Token& token, std::size_t distance);

}  // namespace penstock::detail
