#include "penstock/detail/graph/delivery.hpp"

#include <deque>

namespace penstock::detail {

struct Delivery::Rounds {
  struct Round {
    Push push;
    Stamp stamp;
  };
  std::deque<Round> waiting;
};

Delivery Delivery::hold() {
  if (state_ == nullptr) state_ = new State;
  state_->held.store(true, std::memory_order_relaxed);
  state_->holders.fetch_add(1, std::memory_order_relaxed);
  Delivery held(stamp());
  held.state_ = state_;
  return held;
}

std::weak_ptr<void> Delivery::watch() {
  if (!state_->watched) state_->watched = std::make_shared<char>();
  return state_->watched;
}

void Delivery::fail(std::exception_ptr error) {
  if (state_ == nullptr) state_ = new State;
  const MutexLock lock(state_->mutex);
  if (!state_->error) state_->error = std::move(error);
}

void Delivery::release() {
  token_ = {};
  State* state = std::exchange(state_, nullptr);
  if (state == nullptr) return;
  if (state->holders.fetch_sub(1, std::memory_order_acq_rel) != 1) return;
  if (state->done) state->done(std::move(state->error));
  delete state;
}

void Delivery::add_round(Push push) {
  if (state_ == nullptr) state_ = new State;
  if (!state_->rounds) state_->rounds.reset(new Rounds);
  state_->rounds->waiting.push_back({std::move(push), stamp()});
}

void Delivery::run_all_rounds() {
  auto& rounds = state_->rounds->waiting;
  while (!rounds.empty()) {
    auto round = std::move(rounds.front());
    rounds.pop_front();
    const WithStamp own(*this, std::move(round.stamp));
    round.push(*this);
  }
  state_->rounds.reset();
}

}  // namespace penstock::detail
