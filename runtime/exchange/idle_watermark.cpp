// Advances the watermark of a shard that has no input, so that it does not keep the windows of all shards open. A first
// probe checks that the sources have nothing to emit, and a second one waits for the elements in flight.
#include "runtime/exchange/idle_watermark.hpp"

#include <algorithm>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/input_end.hpp"
#include "penstock/detail/graph/partitions.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {

IdleWatermark::IdleWatermark(WatermarkMaker& clock)
    : clock_(clock), roots_(input_of(clock, {.tables = true}).roots), start_(clock.loop()->now()) {}

void IdleWatermark::offer(EventNanos highest) {
  if (is_probing_) return;
  // A goal stays until the clock has reached it. Only then does `highest` become the next one.
  if (!clock_.is_behind(goal_)) {
    if (!clock_.is_behind(highest)) return;
    goal_ = highest;
    inputs_.clear();
  }
  is_probing_ = is_quiet_ = true;
  Probe probe{roots_};
  probe.visit = [this](NodeBase& root, Delivery& /*delivery*/) { is_quiet_ = has_nothing(root) && is_quiet_; };
  probe.then = [this] {
    // If all sources are quiet, follow() sends the second probe, so offer() must keep waiting.
    is_probing_ = is_quiet_;
    if (is_quiet_) follow();
  };
  send_probe(clock_, std::move(probe));
}

// Returns whether this input of the clock has no elements that the new watermark could make late.
bool IdleWatermark::has_nothing(NodeBase& root) {
  if (has_passed_end(root)) return input_end_of(root) == InputEnd::kComplete;
  const bool is_idle = root.loop() == clock_.loop() && clock_.is_silent(start_);
  auto* const source = root.as_source();
  // A stream that only emit() feeds counts as empty once it has been silent for idle_after.
  if (source == nullptr) return is_idle;
  if (source->is_finite() || !source->is_running()) return false;

  // If the input `recurs`, as the files of a folder do, it is enough that the source has read the part that it had
  // after the goal was set.
  PresentInput& input = inputs_[root.life()->id()];
  if (!input.is_read) input = source->present_input();
  if (input.recurs) return input.is_read();
  if (!source->has_nothing_to_give()) return false;
  const std::shared_ptr<Partitions> partitions = source->partitions();
  if (!partitions) return is_idle;
  const Partitions::ById all = partitions->all();
  // A source that is known to have no partition in this shard need not wait for idle_after.
  if (all.empty()) return partitions->version() > 0 || is_idle;
  return is_idle && std::ranges::all_of(all, [](const auto& each) { return each.second.is_caught_up; });
}

// Moves the watermark to the goal after a second probe, because the last elements of the sources may still be in a
// queue or on a worker.
void IdleWatermark::follow() {
  Probe probe = probe_to(clock_);
  probe.then = [this] {
    is_probing_ = false;
    run_on_behalf_of_nobody(clock_, [this](Delivery& delivery) { clock_.catch_up(goal_, delivery); });
    goal_ = kUntimed;
  };
  send_probe(clock_, std::move(probe));
}

}  // namespace penstock::detail
