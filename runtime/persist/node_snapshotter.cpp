// Follows the barriers through one node. It saves the node's state and watermarks, and records the elements that are in
// flight to a node with several inputs, so that all nodes save the same point of the stream.
#include "runtime/persist/node_snapshotter.hpp"

#include <algorithm>
#include <map>
#include <new>
#include <utility>

#include "penstock/detail/graph/cycles.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/error.hpp"
#include "runtime/exchange/exchange.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/graph/passage.hpp"
#include "runtime/persist/snapshot_coordinator.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail {
namespace {

// A node saves the watermarks of its inlets, and those of its edges by their labels.
using SavedWatermarks = std::pair<std::vector<EventNanos>, std::map<std::string, EventNanos>>;

// The watermark of an ended input is saved as no watermark, because the source ends again in the next run.
EventNanos unless_ended(EventNanos watermark) { return watermark == kEndOfTime ? kUntimed : watermark; }

}  // namespace

std::string save_watermarks(const NodePlan& plan) {
  if (std::ranges::none_of(plan.inlets, [](const Upstreams* inlet) { return InputTimes::existing(*inlet); })) return "";
  SavedWatermarks all;
  for (const Upstreams* const inlet : plan.inlets) {
    const InputTimes* const times = InputTimes::existing(*inlet);
    all.first.push_back(times != nullptr ? unless_ended(times->entered) : kUntimed);
  }
  for (const NodePlan::Edge& edge : plan.edges) {
    if (const InputTimes* const times = InputTimes::existing(*plan.inlets[edge.inlet]))
      all.second[edge.label] = unless_ended(times->watermark_of(*edge.from));
  }
  std::string bytes;
  encode(all, bytes);
  return bytes;
}

void load_watermarks(const NodePlan& plan, std::string_view bytes) {
  if (bytes.empty()) return;
  SavedWatermarks all;
  if (!decode_error(bytes, all).empty() || all.first.size() != plan.inlets.size())
    throw Error("its watermarks cannot be decoded");
  for (const NodePlan::Edge& edge : plan.edges) {
    if (const auto saved = all.second.find(edge.label); saved != all.second.end())
      InputTimes::of(*plan.inlets[edge.inlet]).note(*edge.from, plan.state.unless_too_late(saved->second));
  }
  for (std::size_t i = 0; i < plan.inlets.size(); ++i) {
    InputTimes& times = InputTimes::of(*plan.inlets[i]);
    // Both of the inlet's watermarks continue from the saved one. unless_too_late() drops a watermark that this node,
    // or one before it, has declared wrong.
    times.entered = times.arrived = plan.state.unless_too_late(all.first[i]);
  }
}

std::string smaller_watermarks(std::string_view one, std::string_view other) {
  if (one.empty() || other.empty()) return "";
  SavedWatermarks all;
  SavedWatermarks others;
  if (!decode_error(one, all).empty() || !decode_error(other, others).empty() ||
      all.first.size() != others.first.size())
    throw Error("its watermarks cannot be decoded");
  for (std::size_t i = 0; i < all.first.size(); ++i) all.first[i] = std::min(all.first[i], others.first[i]);
  for (auto& [label, time] : all.second)
    time = std::min(time, others.second.try_emplace(label, kUntimed).first->second);
  std::string bytes;
  encode(all, bytes);
  return bytes;
}

NodeSnapshotterImpl::NodeSnapshotterImpl(std::shared_ptr<SnapshotCoordinatorImpl> coordinator, NodePlan& plan,
                                         std::size_t index)
    : coordinator_(std::move(coordinator)), plan_(plan), index_(index), edge_barriers_(plan.edges.size()) {}

SnapshotCoordinator& NodeSnapshotterImpl::coordinator() { return *coordinator_; }

std::size_t NodeSnapshotterImpl::edge_of(const Upstreams& inlet, const NodeBase& from) const {
  const auto is_it = [&](const NodePlan::Edge& edge) {
    return edge.from == &from && plan_.inlets[edge.inlet] == &inlet;
  };
  return static_cast<std::size_t>(std::ranges::find_if(plan_.edges, is_it) - plan_.edges.begin());
}

bool NodeSnapshotterImpl::enter(std::int64_t barrier) {
  if (barrier <= entered_) return false;
  entered_ = barrier;
  coordinator_->counts().barrier_enters(index_, barrier);
  for (const std::int64_t last : edge_barriers_) open_edges_ += last < barrier ? 1 : 0;
  if (plan_.is_stored()) coordinator_->of(barrier)->nodes[index_].watermarks = save_watermarks(plan_);
  return true;
}

bool NodeSnapshotterImpl::receives_mail() const { return exchange_of(*plan_.node) != nullptr; }

bool NodeSnapshotterImpl::barrier_enters(Upstreams& inlet, const NodeBase& from, Mark barrier) {
  std::int64_t& last = edge_barriers_[edge_of(inlet, from)];
  // The barrier comes again if the same stream is connected twice.
  if (last == barrier.time) return false;
  // Usually the first copy of a barrier enters. The exception is a copy from a finished table that is sent to workers:
  // the elements on the other input would have to be recorded, but the results of workers cannot be. No row follows the
  // end of a table, so the node can safely wait for the barrier of its elements. It must not wait in a cycle, where
  // that barrier may have to come from this node.
  const bool waits =
      plan_.node->facts().sends_table && &inlet != plan_.inlets.front() && inlet.is_over() && !is_in_cycle(*plan_.node);
  const bool is_first = !waits && enter(barrier.time);
  last = barrier.time;
  if (barrier.time <= entered_) --open_edges_;
  // A snapshot waits for one part from each edge and one from each node. This finishes the part of the edge.
  coordinator_->of(barrier.time)->finish_part();
  return is_first;
}

void NodeSnapshotterImpl::barrier_leaves(Mark barrier) {
  const std::shared_ptr<Snapshot> snapshot = coordinator_->of(barrier.time);
  if (position_ != Position::kExact)
    snapshot->abort(plan_.title() +
                    " has stopped between an element and its position. Call position() after the last emit() too");
  if (plan_.state.has_state) snapshot->save_node(plan_, index_);
  try {
    coordinator_->counts().barrier_leaves(index_, *snapshot);
  } catch (const std::bad_alloc&) {
    snapshot->fail(cannot_save(plan_, std::current_exception()));
  }
  left_ = barrier.time;
  snapshot->finish_part();
}

// After save() and at the end, the user expects that all elements have arrived.
bool NodeSnapshotterImpl::may_overtake(Mark barrier) const {
  const std::shared_ptr<Snapshot> snapshot = coordinator_->of(barrier.time);
  return snapshot->is_periodic && !snapshot->is_draining && !plan_.state.context.must_not_overtake;
}

void NodeSnapshotterImpl::count_elements(std::uint64_t& counter) {
  const MutexLock lock(shape_mutex());
  Downstreams& downstreams = plan_.node->as_outlet()->downstreams();
  if (downstreams.count() == 0) return;
  counter_ = &counter;
  counted_inlet_ = downstreams.inlets().front();
  downstreams.show_to_snapshots();
}

bool NodeSnapshotterImpl::element_enters(Upstreams& inlet, const NodeBase& from, void* element, Delivery& delivery) {
  // A source has no inlet, so the node after it counts its elements: see count_elements().
  if (const auto& sender = static_cast<const NodeSnapshotterImpl&>(*from.snapshotter());
      sender.counted_inlet_ == &inlet)
    ++*sender.counter_;
  if (plan_.has_several_inputs() && open_edges_ > 0) record(edge_of(inlet, from), delivery.event_time(), element);
  // A sink gets an element only while this copy has the lease, which is the right to publish output.
  if (!plan_.is_fenced() || plan_.state.context.lease->is_held() || plan_.state.context.lease->wait()) return true;
  // The lease is lost, so the element is dropped. It fails only if the program itself emits, which no stop can reach.
  delivery.token().mark_not_done();
  if (!coordinator_->step_down()) delivery.fail(plan_.state.context.lease->error());
  return false;
}

void NodeSnapshotterImpl::watermark_enters(Upstreams& inlet, const NodeBase& from, EventNanos watermark) {
  if (plan_.has_several_inputs() && open_edges_ > 0 && plan_.is_stored() && watermark != kEndOfTime)
    record(edge_of(inlet, from), watermark, nullptr);
}

void NodeSnapshotterImpl::record(std::size_t edge, EventNanos time, void* element) {
  if (plan_.state.spec.is_rebuilt) return;
  const NodePlan::Edge& from = plan_.edges[edge];
  for (std::int64_t barrier = edge_barriers_[edge] + 1; barrier <= entered_; ++barrier) {
    // A node without these slots gets failures, which cannot be encoded. The snapshot is then skipped.
    if (!plan_.recorded.slots.empty()) {
      coordinator_->of(barrier)->record(
          plan_, index_, {element == nullptr, static_cast<std::uint32_t>(from.inlet), time}, element, from.label);
    } else if (element != nullptr) {
      coordinator_->of(barrier)->abort(
          "a failure from '" + from.from->name() + "' was in flight to " + plan_.title() +
          ", which several nodes feed. Give each its own dead-letter stream, or use dead_letter_file()");
    }
  }
}

void NodeSnapshotterImpl::abort_since(std::int64_t barrier, const std::string& why) {
  for (std::int64_t open = barrier + 1; open <= left_; ++open) coordinator_->of(open)->abort(why);
}

// Stops the job, so that the next run delivers the element again. That is useless for a source that only reports a gap
// in its input, unless the cause is a lack of memory.
void NodeSnapshotterImpl::element_is_lost(const std::exception_ptr& error) {
  // The position of a source is still before the input that it has refused, or has not got in an outage.
  const Cause cause = cause_of(error);
  if (!plan_.inlets.empty() || cause == Cause::kNoMemory || cause == Cause::kElement)
    coordinator_->give_up(plan_, error);
}

void NodeSnapshotterImpl::set_awaits_input(bool awaits) {
  if (std::exchange(awaits_input_, awaits) != awaits) coordinator_->set_awaits_input(index_, awaits);
}

// Barriers wait while a source's position is kPending, so this also starts those that have waited.
void NodeSnapshotterImpl::set_position(Position position) {
  position_ = position;
  start_barriers(wanted_);
}

void NodeSnapshotterImpl::between_elements() { coordinator_->take_if_due(); }

void NodeSnapshotterImpl::input_ends(Delivery* delivery) {
  if (position_ == Position::kPending) set_position(Position::kLost);
  coordinator_->input_ends(index_, delivery);
}

void NodeSnapshotterImpl::start_barriers(std::int64_t last) {
  wanted_ = std::max(wanted_, last);
  while (entered_ < wanted_ && position_ != Position::kPending) {
    const Mark barrier = Mark::barrier(entered_ + 1);
    enter(barrier.time);
    run_on_behalf_of_nobody(*plan_.node, [this, barrier](Delivery& delivery) {
      // A source sends the barrier downstream. Any other node gets it at its first inlet.
      if (plan_.inlets.empty()) {
        plan_.node->pass_down(barrier, delivery);
      } else {
        plan_.inlets.front()->arrive(barrier, delivery);
      }
    });
  }
}

}  // namespace penstock::detail
