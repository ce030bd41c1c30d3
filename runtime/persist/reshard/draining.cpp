// The part of SnapshotCoordinatorImpl that brings a shard to rest, so that the number of shards can change.
// runtime/state/reshard/readiness.hpp explains why that is enough.
#include <algorithm>
#include <chrono>
#include <memory>

#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_throttle.hpp"
#include "runtime/persist/snapshot_coordinator.hpp"

namespace penstock::detail {
namespace {

// Each exchange and the outboxes need one more snapshot. Those without changes are not written.
constexpr Duration kPeriodOfDraining = std::chrono::milliseconds{20};

}  // namespace

void SnapshotCoordinatorImpl::watch_drain_order() {
  if (!drain_order_ || clock_ == nullptr) return;
  const std::weak_ptr<Loop> weak = clock_->context().domain->shared_loop();
  drain_order_->watch([this, life = clock_->life(), weak](bool must_drain) {
    if (const std::shared_ptr<Loop> loop = weak.lock())
      loop->post(WhileAlive(life, [this, must_drain] { set_draining(must_drain); }));
  });
}

// The source of a whole table goes on, because elements may wait for it.
void SnapshotCoordinatorImpl::set_draining(bool is_draining) {
  is_draining_ = is_draining;
  for (const std::size_t root : roots_) {
    const auto* const source = plans_[root].node->as_source();
    if (source == nullptr || !source->throttle() || plans_[root].state.reshard_mode == ReshardMode::kCopy) continue;
    is_draining ? source->throttle()->pause() : source->throttle()->resume();
  }
  is_draining ? drain_further() : static_cast<void>(clock_->loop()->cancel(drain_timer_));
}

void SnapshotCoordinatorImpl::drain_further() {
  {
    const MutexLock lock(mutex_);
    if (last_ || has_given_up_) return;
  }
  Loop& loop = *clock_->loop();
  drain_timer_ = loop.call_at(loop.now() + kPeriodOfDraining, clock_->while_alive([this] { drain_further(); }));
  if (writer_->oldest_open() == 0) take(Reason::kPeriod);
}

}  // namespace penstock::detail
