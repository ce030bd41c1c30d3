// Holds each barrier in a sink until the destination has confirmed all elements before it, so that no snapshot counts
// an element as done that may still be lost.
#include "penstock/detail/nodes/barrier_confirmations.hpp"

#include <deque>
#include <utility>
#include <vector>

#include "penstock/detail/graph/decoupled.hpp"

namespace penstock::detail {

// The barriers that have not passed, oldest first, and the actions that wait for the next one to pass.
struct BarrierConfirmations::Waiting {
  struct Barrier {
    Mark mark;
    std::size_t unconfirmed;  // It counts the elements between the previous barrier and this one.
  };
  std::deque<Barrier> barriers;
  std::vector<absl::AnyInvocable<void()>> actions;
};

BarrierConfirmations::BarrierConfirmations() = default;
BarrierConfirmations::~BarrierConfirmations() = default;

void BarrierConfirmations::left(NodeBase& sink, std::uint64_t barriers_before) {
  // No barrier has come after this element, so none waits for it. Otherwise the first barrier after it counts it.
  if (barriers_before == barriers_) return static_cast<void>(--after_last_);
  --waiting_->barriers[barriers_before - passed_].unconfirmed;
  pass_confirmed(sink);
}

void BarrierConfirmations::pass(NodeBase& sink, Mark barrier) {
  if (!waiting_) waiting_.reset(new Waiting);
  waiting_->barriers.push_back({barrier, std::exchange(after_last_, 0)});
  ++barriers_;
  pass_confirmed(sink);
}

void BarrierConfirmations::after_barrier(absl::AnyInvocable<void()> action) {
  waiting_->actions.push_back(std::move(action));
}

// Passes on the oldest barriers that wait for no element any more, and posts the actions of after_barrier().
void BarrierConfirmations::pass_confirmed(NodeBase& sink) {
  while (!waiting_->barriers.empty() && waiting_->barriers.front().unconfirmed == 0) {
    const Mark barrier = waiting_->barriers.front().mark;
    waiting_->barriers.pop_front();
    ++passed_;
    run_on_behalf_of_nobody(sink, [&sink, barrier](Delivery& delivery) { sink.pass_down(barrier, delivery); });
    for (auto& action : std::exchange(waiting_->actions, {})) sink.loop()->post(sink.while_alive(std::move(action)));
  }
}

}  // namespace penstock::detail
