// Keeps the states of a run's tokens in one allocation, directly after its Counters.
#include "runtime/graph/tokens/token_run.hpp"

#include <algorithm>
#include <atomic>
#include <new>
#include <span>
#include <utility>

#include "penstock/detail/check.hpp"
#include "runtime/graph/tokens/token_state.hpp"

namespace penstock::detail {

struct TokenRun::Counters {
  static Counters* make(std::shared_ptr<TokenWatcher> watcher, TokenRank first, std::size_t size) {
    PENSTOCK_CHECK(size > 0 && size <= kLongest);
    void* const memory = ::operator new(sizeof(Counters) + size * sizeof(TokenState));
    auto* const made = new (memory) Counters{std::move(watcher), first, static_cast<std::uint32_t>(size)};
    for (std::size_t i = 0; i < size; ++i)
      new (&made->states()[i]) TokenState{{0}, {true}, TokenState::Kind::kOrdered, static_cast<std::uint16_t>(i)};
    return made;
  }
  static Counters& of(const TokenState& state) {
    return *(reinterpret_cast<Counters*>(const_cast<TokenState*>(&state) - state.index) - 1);
  }

  std::span<TokenState> states() { return {reinterpret_cast<TokenState*>(this + 1), size}; }

  // The caller must have a reference.
  Token token(std::size_t index) {
    TokenState& state = states()[index];
    if (state.holders.fetch_add(1, std::memory_order_relaxed) == 0) references.fetch_add(1, std::memory_order_relaxed);
    return TokenState::adopt(&state);
  }

  void release() {
    if (references.fetch_sub(1, std::memory_order_acq_rel) != 1) return;
    this->~Counters();
    ::operator delete(this);
  }

  const std::shared_ptr<TokenWatcher> watcher;
  const TokenRank first;
  const std::uint32_t size;
  std::atomic<std::uint32_t> references{1};  // The TokenRun has one, and so has each state with holders.
};

std::uint64_t new_token_sequence() {
  static constinit std::atomic<std::uint64_t> last{0};
  return ++last;
}

TokenRun::TokenRun(std::shared_ptr<TokenWatcher> watcher, TokenRank first, std::size_t size)
    : counters_(Counters::make(std::move(watcher), first, size)) {}

TokenRun::~TokenRun() { counters_->release(); }

Token TokenRun::token(std::size_t index) const { return counters_->token(index); }

// The search goes upwards. later_token() needs an earlier token, so it cannot revive one that the search has passed.
std::size_t TokenRun::first_unfinished(std::size_t from, std::size_t end) const {
  const std::span<const TokenState> states = counters_->states();
  while (from < end && states[from].holders == 0 && states[from].done.load(std::memory_order_relaxed)) ++from;
  return from;
}

std::size_t TokenRun::held() const {
  return std::ranges::count_if(counters_->states(), [](const TokenState& state) { return state.holders > 0; });
}

Token later_token(const Token& token, std::size_t distance) {
  const TokenState* const state = TokenState::of(token);
  if (state == nullptr || !state->is_ordered()) return token;
  TokenRun::Counters& counters = TokenRun::Counters::of(*state);
  return counters.token(std::min<std::size_t>(state->index + distance, counters.size - 1));
}

TokenRank rank_of(const TokenState& state) {
  const TokenRank& first = TokenRun::Counters::of(state).first;
  return {first.sequence, first.number + state.index};
}

void note_release(TokenState& state) {
  TokenRun::Counters& counters = TokenRun::Counters::of(state);
  counters.watcher->released(rank_of(state), state.done.load(std::memory_order_relaxed));
  counters.release();
}

}  // namespace penstock::detail
