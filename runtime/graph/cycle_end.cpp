// Ends a cycle in a graph after its inputs have ended, without losing the elements that still go round or that its
// nodes store. cycle_end.hpp describes the method.
#include "runtime/graph/cycle_end.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <unordered_set>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/error.hpp"
#include "runtime/graph/passage.hpp"
#include "runtime/graph/probe.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/topology/walk.hpp"

namespace penstock::detail {
namespace {

// Bounds the flushes, because each flush of a node may give it a new element, indefinitely.
constexpr unsigned kMostFlushesOfANode = 1000;

std::atomic<bool> has_any_cycle{false};  // is set by note_cycle()

// Ends one cycle in rounds. Each round probes all nodes, and then probes again, flushes one node, or lets the end enter
// at the *heads*: the inlets where the cycle closes, or that no stream feeds. The pending callbacks own the object. It
// decides on the loop of the first head, if that has one.
class CycleEnd : public std::enable_shared_from_this<CycleEnd> {
 public:
  // Finds the cycle of `node`: the nodes that are both after it and before it. Returns null if there is none, or if the
  // cycle may get further elements from outside.
  static std::shared_ptr<CycleEnd> of(NodeBase& node, const NodeBase* input) {
    const MutexLock lock(shape_mutex());
    const std::vector<NodeBase*> after = walk(neighbours_of(node, Direction::kDown), Direction::kDown);
    std::unordered_set<const NodeBase*> inside(after.begin(), after.end());
    std::vector<NodeBase*> nodes =
        walk({&node}, Direction::kUp, [&](NodeBase& each) { return inside.contains(&each); });
    inside = {nodes.begin(), nodes.end()};
    // Only an end from outside of the cycle can begin its end.
    if (nodes.empty() || inside.contains(input)) return nullptr;

    auto self = std::make_shared<CycleEnd>();
    bool is_fed_by_stream = false;
    std::unordered_set<NodeBase*> sinks;  // their dead letters may come after their input has ended
    // This loop finds the heads, and checks that all inputs from outside have ended: first the streams, and then the
    // nodes whose dead letters come here. A *delayed* end has left its node, but still waits before the inlet.
    for (NodeBase* const each : feeders_first(nodes)) {
      for (Upstreams* const inlet : each->inlets()) {
        bool is_head = inlet->from().empty();
        for (OutletBase* const from : inlet->from()) {
          is_head = is_head || from->downstreams().closes_cycle(inlet);
          if (inside.contains(&from->node())) continue;
          if (!from->downstreams().ended() || is_end_delayed(from->node(), *inlet)) return nullptr;
          is_fed_by_stream = true;
        }
        for (NodeBase* const failing : inlet->dead_letters_of()) {
          if (is_end_delayed(*failing, *inlet)) return nullptr;
          if (inside.contains(failing) || has_passed_end(*failing)) continue;
          if (!is_ended_sink(*failing)) return nullptr;
          sinks.insert(failing);
        }
        if (is_head) self->heads_.push_back({each->life(), inlet});
        if (is_head || !inlet->dead_letters_of().empty()) self->entries_.push_back({each->life(), inlet});
      }
    }
    // The probes also visit those sinks, to wait for their last dead letters.
    nodes.insert(nodes.end(), sinks.begin(), sinks.end());
    self->nodes_ = lives_of(feeders_first(std::move(nodes)));
    // A cycle that gets only dead letters from outside ends only by close().
    return !self->heads_.empty() && (input == nullptr || is_fed_by_stream) ? self : nullptr;
  }

  // Starts the first round, unless the cycle is ending already. Returns false if the cycle has ended before.
  bool begin(Delivery& delivery) {
    const NodePtr head = heads_.front().life->pin();
    if (!head) return false;
    if (head->loop() != nullptr && !head->loop()->on_loop_thread()) {  // the input is a distributed stream
      head->loop()->post(head->while_alive([self = shared_from_this(), held = delivery.hold(),
                                            flight = Flight(head->graph())]() mutable { self->begin(held); }));
      return true;
    }
    // The first head stores whether the cycle is open, ending or ended, so that only one CycleEnd works on it.
    auto& phase = heads_.front().inlet->passage().cycle;
    if (phase != Upstreams::Passage::Cycle::kOpen) return phase == Upstreams::Passage::Cycle::kEnding;
    phase = Upstreams::Passage::Cycle::kEnding;
    for (const Entry& entry :
         heads_) {  // the last snapshot comes before any flush, also if the barriers start in the cycle
      if (const NodePtr node = entry.life->pin(); node && node->snapshotter() != nullptr)
        node->snapshotter()->input_ends(&delivery);
    }
    look(Mark::hurrying_probe(), delivery);
    return true;
  }

 private:
  struct Entry {
    Shared<NodeLife> life;
    Upstreams* inlet;
  };

  static bool is_ended_sink(NodeBase& node) {
    return node.as_outlet() == nullptr && std::ranges::all_of(node.inlets(), &Upstreams::is_over);
  }

  // Counts the elements and barriers that have come back so far. A round that changes this count is repeated.
  std::uint64_t returns() const {
    std::uint64_t all = 0;
    for (const Entry& entry : entries_) {
      if (const NodePtr node = entry.life->pin()) all += entry.inlet->passage().returns;
    }
    return all;
  }

  // Considers the node for the next flush. Windows in event time come last, because other nodes may still have elements
  // for them. The flush of such a window is *final*: all later elements are late.
  void note(NodeBase& node) {
    // The first node that stores elements stays chosen, unless its flush is final and that of this node is not.
    if ((storing_ && (!is_flush_final_ || node.has_final_flush())) || !node.awaits_flush()) return;
    storing_ = node.life();
    is_flush_final_ = node.has_final_flush();
  }

  // Probes all nodes of the cycle, and then calls decide(). Elements that have just passed the last edge enter in the
  // next round of deliveries, so the decision waits for that round.
  void look(Mark probe, Delivery& delivery) {
    const NodePtr head = heads_.front().life->pin();
    if (!head) return end(delivery);
    returns_before_ = returns();
    storing_ = {};
    const auto self = shared_from_this();
    // A graph without a loop needs no probe, so its nodes are asked directly.
    if (head->loop() == nullptr) {
      for (const Shared<NodeLife>& life : nodes_) {
        if (const NodePtr node = life->pin()) note(*node);
      }
      return delivery.add_round([self](Delivery& later) { self->decide(later); });
    }
    // `held` and `flight` make the sender of the end and drain() wait until the decision.
    auto decide = head->while_alive(
        [self, held = delivery.hold(), flight = Flight(head->graph())]() mutable { self->decide(held); });
    send_probe(*head, {nodes_, probe, [self](NodeBase& node, Delivery&) { self->note(node); },
                       [loop = head->loop(), decide = std::move(decide)]() mutable { loop->post(std::move(decide)); }});
  }

  // Ends a round. It probes again if something has come back. Otherwise it flushes the chosen node, or ends the cycle
  // if no node stores elements.
  void decide(Delivery& delivery) {
    if (returns() != returns_before_) return look(Mark::probe(), delivery);
    const NodePtr node = storing_ ? storing_->pin() : nullptr;
    // If the chosen node was destroyed meanwhile, another one may still store elements.
    if (!node) return storing_ ? look(Mark::probe(), delivery) : end(delivery);
    if (++flushes_[node->life()->id()] > kMostFlushesOfANode) {
      delivery.fail(std::make_exception_ptr(
          Error("the cycle through '" + node->name() + "' cannot end: this node still stores elements after " +
                std::to_string(kMostFlushesOfANode) + " flushes. Filter out elements that must not go round again")));
      return end(delivery);
    }
    const auto flush = [&storing = *node](Delivery& own) {
      guarded(storing, own, [&] { storing.flush_in_cycle(own); });
    };
    if (node->loop() == nullptr || node->loop()->on_loop_thread()) {
      flush(delivery);
    } else {
      node->loop()->post(node->while_alive([flush, held = delivery.hold()]() mutable { flush(held); }));
    }
    look(Mark::probe(), delivery);
  }

  // Lets the end enter at each head, without waiting for the edges that come back.
  void end(Delivery& delivery) {
    for (const Entry& head : heads_) {
      const NodePtr node = head.life->pin();
      if (!node) continue;
      head.inlet->passage().cycle = Upstreams::Passage::Cycle::kEnded;
      head.inlet->end_early(delivery);
    }
  }

  NodeLives nodes_;
  std::vector<Entry> heads_;                   // the inlets where the end must enter
  std::vector<Entry> entries_;                 // the inlets where elements can come back
  std::uint64_t returns_before_ = 0;           // the result of returns() at the start of this round
  Shared<NodeLife> storing_;                   // the node to flush next
  bool is_flush_final_ = false;                // storing_ is a window in event time
  std::map<std::uint64_t, unsigned> flushes_;  // the number of flushes, by the id of the node
};

}  // namespace

void note_cycle() { has_any_cycle = true; }

bool end_cycle(NodeBase& node, const NodeBase* input, Delivery& delivery) {
  const std::shared_ptr<CycleEnd> cycle = has_any_cycle ? CycleEnd::of(node, input) : nullptr;
  return cycle && cycle->begin(delivery);
}

}  // namespace penstock::detail
