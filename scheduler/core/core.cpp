#include "scheduler/core/core.hpp"

#include <utility>

#include "scheduler/core/state.hpp"

namespace penstock::scheduler {

Core::State::State(const CoreOptions& core_options, TimePoint at)
    : options(core_options), started(at), now(at), awake(at), statistics(at), history(options.max_workers) {
  PENSTOCK_CHECK(options.heartbeat > Duration{0});
  deadlines.add(at + options.heartbeat, HeartbeatDue{});
}

Core::Core(const CoreOptions& options, TimePoint now) : state_(std::make_unique<State>(options, now)) {}

Core::~Core() = default;

void Core::handle(Event&& event, TimePoint now, std::vector<Action>& out) {
  PENSTOCK_CHECK(now >= state_->now);
  state_->now = now;
  state_->out = &out;
  if (const Duration pause = state_->awake.advance(now, 2 * state_->options.heartbeat); pause > Duration{0})
    state_->leave_out(pause);
  std::visit([this](auto& happened) { state_->on(happened); }, event);
  if (state_->has_held_back) state_->needs_dispatch = true;
  while (state_->needs_dispatch || !state_->changed_families.empty() || !state_->followed_workers.empty()) {
    state_->dispatch_in_families();
    if (state_->needs_dispatch) state_->dispatch_all();
    state_->send_followers();
  }
  if (!state_->crowded_tenants.empty()) state_->grow_slots();
  state_->unpin_needless_results();
  state_->out = nullptr;
}

std::size_t Core::result_bytes() const { return state_->result_totals.bytes; }

std::optional<TimePoint> Core::next_deadline() const { return state_->deadlines.next(); }

}  // namespace penstock::scheduler
