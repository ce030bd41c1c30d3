// Takes marks from an edge into a node: watermarks, barriers, probes and the ends of streams. Several streams may lead
// to one node, so their marks must be combined first. The file implements InputTimes (passage.hpp), and the functions
// for marks of Upstreams, which is the class of inlets.
//
// A mark takes three steps:
// - pass() combines it with those of the inlet's other streams. An end goes on when all of them have ended.
// - pass_after_retries() makes it wait while the node retries an earlier element.
// - arrive() notes it, and mark_now() gives it to the node.
//
// The watermark of an inlet is the smallest one of its streams, and that of a node is the smallest one of its inlets.
// Streams that have ended, have no times or close a cycle do not count.
#include <algorithm>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/input_end.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "runtime/graph/cycle_end.hpp"
#include "runtime/graph/graph_sources.hpp"
#include "runtime/graph/node_files.hpp"
#include "runtime/graph/passage.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/topology/timing_walk.hpp"
#include "runtime/graph/write_burst.hpp"

namespace penstock::detail {
namespace {

// Whether the end of this node is part of the shutdown after a failure. Such a run ends its inputs one by one. An ended
// input must then still hold the watermark back, or windows would close without its remaining elements.
bool ends_failed_run(NodeBase& node) {
  return input_end_of(node) == InputEnd::kFailed && !any_source_runs(*node.graph());
}

// Whether this stream only leads through a few nodes that ignore watermarks. A watermark may follow each element, so
// passing it to them would cost as much as the element does.
bool needs_no_watermarks(const OutletBase* outlet) PENSTOCK_REQUIRES(shape_mutex()) {
  constexpr int kMostSteps = 8;
  for (int step = 0; outlet != nullptr; ++step) {
    if (step == kMostSteps || outlet->downstreams().count() != 1) return false;
    Upstreams& inlet = *outlet->downstreams().inlets().front();
    const NodeBase& next = inlet.node();
    // Where streams meet, a window that is added later needs the last watermark of each.
    if (inlet.feeders() != 1 || !next.facts().ignores_watermarks || next.dead_letter() != nullptr) return false;
    outlet = next.as_outlet();
  }
  return true;
}

}  // namespace

void InputTimes::refresh(Upstreams& inlet) {
  const MutexLock lock(shape_mutex());
  shape_.take_change();
  outlet_ = inlet.node().as_outlet();
  if (needs_no_watermarks(outlet_)) outlet_ = nullptr;
  TimingWalk walk;
  // Another inlet of the node counts only if its elements can have times.
  inputs_ = inlet.node().inlets();
  std::erase_if(inputs_, [&](Upstreams* input) PENSTOCK_REQUIRES(shape_mutex()) {
    return input != &inlet && !walk.of_input(*input).some_timed;
  });
  // The feeders that remain keep their watermarks. A feeder does not count if its end has arrived, or if it is one of
  // several and has no times.
  const std::vector<Feeder> before = std::exchange(feeders_, {});
  const std::vector<NodeBase*> nodes = TimingWalk::feeders_of(inlet);
  for (NodeBase* const node : nodes) {
    const std::uint64_t id = node->life()->id();
    const auto* const outlet = node->as_outlet();
    if (outlet != nullptr && outlet->downstreams().ended() && !is_end_delayed(*node, inlet)) continue;
    if (nodes.size() > 1 && !walk.of_output(*node).some_timed) continue;
    const auto known = std::ranges::lower_bound(before, id, {}, &Feeder::node);
    feeders_.push_back({id, known != before.end() && known->node == id ? known->watermark : kUntimed});
  }
  std::ranges::sort(feeders_, {}, &Feeder::node);
  smallest_.assign(feeders_.size(), kEndOfTime);
  for (const Feeder& feeder : feeders_) smallest_.push_back(feeder.watermark);
  for (std::size_t i = feeders_.size(); i > 1; --i)
    smallest_[i - 1] = std::min(smallest_[2 * i - 2], smallest_[2 * i - 1]);
}

EventNanos InputTimes::note(NodeBase& from, EventNanos watermark) {
  const std::uint64_t id = from.life()->id();
  auto feeder = feeders_.size() == 1 ? feeders_.begin() : std::ranges::lower_bound(feeders_, id, {}, &Feeder::node);
  // A stream that is connected twice is two feeders.
  for (; feeder != feeders_.end() && feeder->node == id; ++feeder) {
    std::size_t at = feeders_.size() + static_cast<std::size_t>(feeder - feeders_.begin());
    EventNanos least = feeder->watermark = std::max(feeder->watermark, watermark);
    for (smallest_[at] = least; at > 1; at /= 2) smallest_[at / 2] = least = std::min(least, smallest_[at ^ 1U]);
  }
  const EventNanos smallest = feeders_.empty() ? kEndOfTime : smallest_[1];
  // Without feeders, `smallest` is kEndOfTime. That is right after the last one has ended, but not for an ordinary
  // watermark from a node that no longer counts.
  const bool is_disconnected = feeders_.empty() && watermark != kEndOfTime;
  if (smallest <= entered || is_disconnected) return kUntimed;
  return entered = smallest;
}

EventNanos InputTimes::watermark_of(const NodeBase& from) const {
  const auto feeder = std::ranges::find(feeders_, from.life()->id(), &Feeder::node);
  return feeder != feeders_.end() ? feeder->watermark : kUntimed;
}

void InputTimes::tell(NodeBase& node, Delivery& delivery) const {
  EventNanos smallest = kEndOfTime;
  bool any_counts = false;  // otherwise an input without times may still cause output
  for (const Upstreams* const input : inputs_) {
    if (input->is_over()) continue;
    any_counts = true;
    smallest = std::min(smallest, input->input_watermark());
  }
  if (smallest == kUntimed || !any_counts) return;
  const Mark passed = Mark::watermark(node.on_watermark(smallest, delivery));
  if (passed.time == kUntimed) return;
  if (outlet_ != nullptr) {
    outlet_->downstreams().pass(passed, delivery, *outlet_);
  } else {
    node.pass_to_dead_letter(passed, delivery);
  }
}

void InputTimes::pass_detached(NodeBase& node, absl::FunctionRef<void(Delivery&)> pass) {
  Delivery delivery;
  guarded(node, delivery, [&] { pass(delivery); });
  if (report_if_over(node, delivery)) return;
  std::vector<InputTimes*> all;
  for (Upstreams* const inlet : node.inlets()) ++all.emplace_back(&of(*inlet))->detached;
  finish_later(node, std::move(delivery), [all = std::move(all)] {
    for (InputTimes* const times : all) {
      if (--times->detached == 0) std::exchange(times->waiting, {}).clear();  // a released emit() may emit again
    }
  });
}

// Tells the node its present watermark again, for example after an input has ended and no longer holds it back.
void NodeBase::renew_watermark(Delivery& delivery) {
  for (Upstreams* const inlet : inlets()) {
    if (inlet->input_watermark() != kUntimed) return InputTimes::of(*inlet).tell(*this, delivery);
  }
}

Upstreams::Passage& Upstreams::passage() {
  if (!passage_) passage_.reset(new Passage);
  return *passage_;
}

EventNanos Upstreams::input_watermark() const {
  const InputTimes* const times = InputTimes::existing(*this);
  return times != nullptr ? times->arrived : kUntimed;
}

void Upstreams::pass(Mark mark, NodeBase& from, Delivery& delivery) {
  if (mark.is_end()) return upstream_ends(from, delivery);
  // A barrier comes along each edge, and only its first copy goes on.
  if (mark.is_barrier() && !node().snapshotter()->barrier_enters(*this, from, mark)) return;
  if (mark.is_watermark()) {
    if (NodeSnapshotter* const snapshotter = node().snapshotter())
      snapshotter->watermark_enters(*this, from, mark.time);
    InputTimes& times = InputTimes::of(*this);
    mark.time = times.note(from, mark.time);
    if (mark.time == kUntimed) return;
    // The emit() waits for the results of detached watermarks (passage.hpp), unless it has gone round a cycle.
    if (times.detached > 0 && !delivery.came_round()) times.waiting.push_back(delivery.hold());
  }
  pass_after_retries(mark, delivery);
}

// Counts the end of one stream, and passes the end to the node after the last one. An ended stream stops counting for
// the watermark, unless it is the last input of a cycle: the elements that still go round would then be late.
void Upstreams::upstream_ends(NodeBase& from, Delivery& delivery) {
  // `has_ended_early_` says that end_early() has already given the node its end. end_cycle() begins to end a cycle
  // whose last input has ended, and returns false in any other case.
  if (++ended_ != upstreams_) {
    if (!has_ended_early_ && !end_cycle(node(), &from, delivery)) stop_counting(from, delivery);
  } else if (!has_ended_early_.exchange(false)) {
    pass_after_retries(kEndMark, delivery);
    // Only the inlet of a join differs from as_inlet(). A cycle may lead through the join's other inputs.
    if (node().as_inlet() != this) end_cycle(node(), &from, delivery);
  }
}

// Gives the node its end, although its streams in a cycle have not ended yet.
void Upstreams::end_early(Delivery& delivery) {
  if (end_has_arrived_) return;
  has_ended_early_ = open();
  pass_after_retries(kEndMark, delivery);
}

// Lets a probe wait behind the node's queued elements. Other threads push into the nodes of distributed streams, whose
// queues are thread-safe. Other nodes have a queue only with a loop.
void Upstreams::take_probe(Mark probe, Delivery& delivery) {
  // can_be_destroyed() is false for those nodes of distributed streams.
  if (!node().can_be_destroyed()) return mark_now(probe, delivery);
  if (node().loop() == nullptr) return;
  const auto pass = [this, probe](Delivery& same) { pass_after_retries(probe, same); };
  after_waiting_elements(node(), pass, delivery);
}

// Keeps a stream from holding the watermark back, by passing the largest possible watermark in its name.
void Upstreams::stop_counting(NodeBase& from, Delivery& delivery) {
  if (InputTimes::existing(*this) != nullptr && !ends_failed_run(from))
    pass(Mark::watermark(kEndOfTime), from, delivery);
}

void Upstreams::pass_after_retries(Mark mark, Delivery& delivery) {
  if (passage_ && passage_->retries()) return passage_->attempts->keep(mark, delivery);
  arrive(mark, delivery);
}

void Upstreams::arrive(Mark mark, Delivery& delivery) {
  if (mark.is_watermark()) InputTimes::of(*this).arrived = mark.time;
  end_has_arrived_ = end_has_arrived_ || mark.is_end();
  mark_now(mark, delivery);
}

void Upstreams::mark_now(Mark mark, Delivery& delivery) {
  if (mark.is_watermark()) return InputTimes::of(*this).tell(node(), delivery);
  // Barriers and probes only pass through the node. The rest of the function handles the end of the stream.
  if (!mark.is_end()) return node().pass_down(mark, delivery);
  const WriteBurst burst(node().loop());
  end_now(delivery);
  // A dead-letter stream gets no end mark. So this code empties its files of an earlier run if they have got no line,
  // and ends a cycle that leads through it.
  if (Inlet<Failure>* const errors = node().dead_letter()) {
    truncate_dead_letter_files(node(), errors->node());
    end_cycle(errors->node(), &node(), delivery);
  }
  // Only a join has other inlets. This one no longer holds their watermark back, so the join gets its watermark again.
  if (node().as_inlet() == this) return;
  const auto has_watermark = [](const Upstreams* inlet) { return inlet->input_watermark() != kUntimed; };
  if (std::ranges::any_of(node().inlets(), has_watermark) && !ends_failed_run(node())) node().renew_watermark(delivery);
}

}  // namespace penstock::detail
