// Passes the elements of a watched graph that cannot take the direct path of Outlet::push_down(). These elements have a
// turn (outlet_meter.hpp), are shown, go to several nodes, or are needed by snapshots or a sequencer.
#include <atomic>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/observers.hpp"
#include "penstock/detail/graph/outlet_meter.hpp"
#include "runtime/graph/edge.hpp"
#include "runtime/graph/handled_element.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/sequence/sequencer_input.hpp"

namespace penstock::detail {

void OutletBase::push_watched(void* value, Delivery& delivery, bool may_move, const ElementCalls& calls) {
  OutletMeter& meter = *downstreams_.meter();
  const bool is_shown = meter.is_shown();
  const bool is_direct = is_shown && downstreams_.direct() != nullptr;
  if (!meter.count_untimed(is_direct)) return push_with_clock(value, may_move, calls, delivery);
  const InWatchedGraph in_graph(meter);
  if (is_direct) {
    HandledElement::push(*meter.direct_inlet(), value, calls, delivery);
  } else if (is_shown || downstreams_.is_inspected()) {
    push_inspected(value, may_move, calls, delivery, {.is_measured = true, .is_shown = is_shown});
  } else {
    push_to_branches(value, delivery, may_move, calls, true);
  }
}

// Nearly all elements between gather() and a join go along one edge, and only need to be counted. For these, the general
// path would cost as much as the workers have saved by parsing them. All other elements continue in push_watched().
void OutletBase::push_to_sequencer(void* value, Delivery& delivery, bool may_move, const ElementCalls& calls) {
  OutletMeter& meter = *downstreams_.meter();
  Upstreams* const inlet = downstreams_.single();
  NodeBase& from = node();
  const NodeBase* const to = inlet != nullptr && !inlet->destroyed() ? &inlet->node() : nullptr;
  Sequencer* const sequencer = to != nullptr ? sequencer_of(*to) : nullptr;
  if (sequencer == nullptr || is_in_fork(from) || meter.is_shown() || downstreams_.is_recorded() ||
      !meter.count_untimed(false))
    return push_watched(value, delivery, may_move, calls);
  const InWatchedGraph in_graph(meter);
  const auto enter = [&](Delivery& own) {
    if (NodeMeter* const next = to->meter()) next->taken(1);
    calls.push(*inlet, value, may_move, own);
  };
  if (!sequencer->pass_at_once(from, *inlet, enter, false, delivery))
    sequencer->take_element(from, *inlet, {value, may_move, calls, {.is_measured = true}}, delivery);
}

void OutletBase::push_with_clock(void* value, bool may_move, const ElementCalls& calls, Delivery& delivery) {
  const NodeRun::Pause pause;
  OutletMeter& meter = *downstreams_.meter();
  const InWatchedGraph in_graph(meter);
  EdgeUse use{.is_measured = true, .is_shown = meter.is_shown(), .turn = meter.count_any()};
  if (use.turn.weight == 0) {
    push_inspected(value, may_move, calls, delivery, EdgeUse(use));
    return;
  }
  ElementObserver* const samples = samples_of(node());
  use.is_shown = samples != nullptr && samples->emitted(*calls.type, value, use.turn, delivery);
  const bool has_run_long = push_inspected(value, may_move, calls, delivery, EdgeUse(use));
  meter.end_turn(use.turn, has_run_long, use.is_shown);
}

void enter_measured(Upstreams& inlet, const ElementOnEdge& element, Delivery& delivery) {
  NodeMeter* const meter = inlet.node().meter();
  if (meter == nullptr) return element.calls.push(inlet, element.value, element.may_move, delivery);
  meter->taken(1);
  const InWatchedGraph in_graph(meter->outlet());  // the element may have waited, and then its sender has returned
  const MeterTurn turn = element.use.turn;
  ElementObserver* const samples = element.use.is_shown ? meter->samples.load(std::memory_order_acquire) : nullptr;
  if (samples != nullptr && turn.weight != 0) return samples->push(inlet, element.value, element.calls, turn, delivery);
  const NodeRun run(*meter, turn);
  if (samples == nullptr) return element.calls.push(inlet, element.value, element.may_move, delivery);
  HandledElement::push(inlet, element.value, element.calls, delivery);
}

}  // namespace penstock::detail
