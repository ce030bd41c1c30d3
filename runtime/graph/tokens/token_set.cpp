// A *set* is a FullToken that add_token() changes in place, while no other copy of it exists. It takes joined tokens apart,
// because the ordered tokens among their parts may be needless.
#include "penstock/detail/graph/token_set.hpp"

#include <algorithm>
#include <cstddef>
#include <unordered_set>
#include <utility>

#include "runtime/graph/tokens/token_state.hpp"

namespace penstock::detail {
namespace {

// A joined token stays whole if it has more unordered parts, or is nested more deeply. Many windows may get the same
// token, and each would have to copy all of its parts.
constexpr std::size_t kMostPartsToCopy = 4;
constexpr int kDeepestJoin = 3;
// A set with fewer parts does not look for repeated ones.
constexpr std::size_t kFewParts = 16;

void insert_ordered(FullToken& set, const Token& token, TokenRank rank) {
  const auto found = std::ranges::lower_bound(set.ranks, rank.sequence, {}, &TokenRank::sequence);
  const auto part = set.parts.begin() + (found - set.ranks.begin());
  if (found == set.ranks.end() || found->sequence != rank.sequence) {
    set.parts.insert(part, token);
    set.ranks.insert(found, rank);
  } else if (rank.number < found->number) {
    *part = token;
    *found = rank;
  }
}

// The rows of a table come with many elements each, so a set drops repeated parts before it grows.
void append_unordered(FullToken& set, const Token& token) {
  std::vector<Token>& parts = set.parts;
  if (!parts.empty() && TokenState::of(parts.back()) == TokenState::of(token)) return;
  if (parts.size() == parts.capacity() && parts.size() >= set.ranks.size() + kFewParts) {
    std::unordered_set<const TokenState*> seen(parts.size());
    std::erase_if(parts, [&](const Token& part) { return !seen.insert(TokenState::of(part)).second; });
    parts.reserve(2 * parts.size());
  }
  parts.push_back(token);
}

void insert(FullToken& set, const Token& token, bool keeps_inputs, int depth = 0) {
  const TokenState& state = *TokenState::of(token);
  if (state.kind != TokenState::Kind::kOnlyOwns) {
    set.kind = TokenState::Kind::kPlain;
  } else if (!keeps_inputs) {
    return;
  }
  if (state.is_ordered()) return insert_ordered(set, token, rank_of(state));
  const auto& full = static_cast<const FullToken&>(state);
  if (full.parts.empty() || full.parts.size() > full.ranks.size() + kMostPartsToCopy || depth == kDeepestJoin)
    return append_unordered(set, token);
  for (const Token& part : full.parts) insert(set, part, keeps_inputs, depth + 1);
}

// Replaces the token by a set, unless it can be changed in place. A joined token has no callback, so it can serve as one.
// But if it was marked as not done, it would pass that on to the later tokens.
FullToken& set_in(Token& all, bool keeps_inputs) {
  if (TokenState* const state = TokenState::of(all); !state->is_ordered()) {
    auto& full = static_cast<FullToken&>(*state);
    if (!full.parts.empty() && full.holders.load(std::memory_order_acquire) == 1 && full.done) return full;
  }
  auto* const set = new FullToken;
  set->kind = TokenState::Kind::kOnlyOwns;
  Token made = TokenState::adopt(set);
  insert(*set, all, keeps_inputs);
  all = std::move(made);
  return *set;
}

}  // namespace

void add_token(Token& all, const Token& token, bool keeps_inputs) {
  const TokenState* const held = TokenState::of(all);
  const TokenState* const added = TokenState::of(token);
  if (added == nullptr || added == held) return;
  const bool is_same_sequence = held != nullptr && held->is_ordered() && added->is_ordered() &&
                                rank_of(*held).sequence == rank_of(*added).sequence;
  if (held == nullptr || (is_same_sequence && rank_of(*added).number < rank_of(*held).number)) {
    all = token;
  } else if (!is_same_sequence) {
    insert(set_in(all, keeps_inputs), token, keeps_inputs);
  }
}

}  // namespace penstock::detail
