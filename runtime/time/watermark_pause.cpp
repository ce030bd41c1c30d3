#include "penstock/detail/time/watermark_pause.hpp"

#include <algorithm>

#include "penstock/detail/graph/partitions.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_pace.hpp"

namespace penstock::detail {
namespace {

bool has_partition_with_backlog(NodeLife& life) {
  const NodePtr node = life.pin();
  const auto* const source = node->as_source();
  const auto partitions = source != nullptr ? source->partitions() : nullptr;
  return partitions && source->is_running() && partitions->has_backlog();
}

}  // namespace

bool WatermarkPause::must_wait(std::size_t side) {
  const Upstreams& own = *inputs_[side];
  const Upstreams& other = *inputs_[1 - side];
  if (own.is_over() || other.is_over() || other.deserted() || own.input_watermark() <= other.input_watermark())
    return false;
  bool waits_for_partitions = false;
  for (const Source& source : sources_of(1 - side)) {
    const SourcePace* const pace = source.pace.get();
    if (source.life->closed()) continue;
    if (pace == nullptr) return false;
    const bool is_live = pace->kind() == SourcePace::Kind::kLive;
    const bool catches_up = is_live ? has_partition_with_backlog(*source.life)
                                    : pace->run() == SourcePace::Run::kRunning || pace->has_caught_up();
    if (!catches_up) return false;
    waits_for_partitions = waits_for_partitions || is_live;
  }
  // Partitions wait for each other by themselves (alignment.hpp).
  pausable_.clear();
  for (const Source& source : sources_of(side)) {
    if (!source.pace || source.pace->kind() != SourcePace::Kind::kLive) continue;
    if (!waits_for_partitions && has_partition_with_backlog(*source.life)) pausable_.push_back(source.pace.get());
  }
  return true;
}

bool WatermarkPause::may_pause(const SourcePace& source) const {
  return source.kind() == SourcePace::Kind::kFinite || std::ranges::count(pausable_, &source) > 0;
}

}  // namespace penstock::detail
