// Decides whether a join in event time pauses the input that is ahead. The pause bounds the memory of the join, but it
// is safe only if the other input will catch up.
#include "penstock/detail/time/watermark_pause.hpp"

#include <algorithm>

#include "penstock/detail/graph/partitions.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_throttle.hpp"

namespace penstock::detail {
namespace {

bool has_partition_with_backlog(NodeLife& life) {
  const NodePtr node = life.pin();
  const SourceControl* const source = node ? node->as_source() : nullptr;
  const auto partitions = source != nullptr ? source->partitions() : nullptr;
  return partitions && source->is_running() && partitions->has_backlog();
}

}  // namespace

// Returns whether the input `side`, 0 or 1, must wait for the other one. If so, it also updates `pausable_`.
bool WatermarkPause::must_wait(std::size_t side) {
  const Upstreams& own = *inputs_[side];
  const Upstreams& other = *inputs_[1 - side];
  // There is no reason to wait if an input has ended, if the other has lost all its upstream nodes (deserted), or if
  // this input is not ahead.
  if (own.is_over() || other.is_over() || other.deserted() || own.input_watermark() <= other.input_watermark())
    return false;
  // Each open source of the other input must be sure to advance. A throttle is the handle that pauses a source and
  // tells its state, so nothing is known about a source without one.
  bool waits_for_partitions = false;
  for (const Source& source : sources_of(1 - side)) {
    const SourceThrottle* const throttle = source.throttle.get();
    if (source.life->closed()) continue;
    if (throttle == nullptr) return false;
    const bool is_live = throttle->kind() == SourceThrottle::Kind::kLive;
    const bool catches_up = is_live ? has_partition_with_backlog(*source.life)
                                    : throttle->run() == SourceThrottle::Run::kRunning || throttle->has_caught_up();
    if (!catches_up) return false;
    waits_for_partitions = waits_for_partitions || is_live;
  }
  // If the other input has partitions too, no live source is paused here. Partitions wait for each other by themselves
  // (alignment.hpp).
  pausable_.clear();
  for (const Source& source : sources_of(side)) {
    if (!source.throttle || source.throttle->kind() != SourceThrottle::Kind::kLive) continue;
    if (!waits_for_partitions && has_partition_with_backlog(*source.life)) pausable_.push_back(source.throttle.get());
  }
  return true;
}

bool WatermarkPause::may_pause(const SourceThrottle& source) const {
  return source.kind() == SourceThrottle::Kind::kFinite || std::ranges::count(pausable_, &source) > 0;
}

}  // namespace penstock::detail
