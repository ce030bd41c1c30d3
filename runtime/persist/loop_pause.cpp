// Blocks the event loops of a graph for a while, so that another thread can safely load or fork its nodes.
#include "runtime/persist/loop_pause.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/waiter.hpp"

namespace penstock::detail {

// The callbacks share this with the pause, because a loop may run its callback after the pause has ended.
struct LoopPause::State {
  std::mutex mutex;
  std::condition_variable changed;
  std::set<const Loop*> paused;
  bool is_over = false;
};

LoopPause::LoopPause(const std::vector<NodePtr>& nodes) : state_(std::make_shared<State>()) {
  // Two threads that pause the same loops at the same time may wait for each other, so both waits are limited.
  constexpr std::chrono::milliseconds kForOwnThread{10'000};
  constexpr std::chrono::milliseconds kForOthers{50};
  std::set<Loop*> loops;
  for (const NodePtr& node : nodes) loops.insert(node->loop());
  for (Loop* const loop : loops) {
    // The caller's own loop cannot run meanwhile, and neither can a loop that runs only inside the calls that wait for
    // it.
    if (loop == nullptr || loop->on_loop_thread() || runs_in_calls(*loop)) continue;
    loop->post([state = state_, loop] {
      std::unique_lock lock(state->mutex);
      state->paused.insert(loop);
      state->changed.notify_all();
      state->changed.wait(lock, [&] { return state->is_over; });
    });
    std::unique_lock lock(state_->mutex);
    state_->changed.wait_for(lock, has_own_thread(*loop) ? kForOwnThread : kForOthers,
                             [&] { return state_->paused.contains(loop); });
  }
}

LoopPause::~LoopPause() {
  const std::lock_guard lock(state_->mutex);
  state_->is_over = true;
  state_->changed.notify_all();
}

}  // namespace penstock::detail
