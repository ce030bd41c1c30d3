#include "penstock/detail/graph/downstreams.hpp"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <unordered_set>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/mutex.hpp"
#include "runtime/graph/cycle_end.hpp"
#include "runtime/graph/edge.hpp"
#include "runtime/graph/passage.hpp"
#include "runtime/graph/peers.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/sequence/sequence_plan.hpp"
#include "runtime/graph/topology/walk.hpp"
#include "runtime/graph/unflushed.hpp"

namespace penstock::detail {

struct Downstreams::Edges {
  Peers<Upstreams> inlets;
  // Inlets that were connected before this stream ended count it as an upstream that will end. This is the number of
  // the first inlet that was connected later.
  std::uint64_t first_uncounted = std::numeric_limits<std::uint64_t>::max();
  std::unordered_set<Upstreams*> closing_cycles;
  int deaf = 0;
};

struct Downstreams::Edge {
  Upstreams* inlet;
  bool closes_cycle;
};
// A snapshot of the downstreams. The first element after a change creates it.
struct Downstreams::List {
  std::vector<Edge> edges;
  std::unique_ptr<List> replaced;  // older lists that a thread may still read
};

// Created when a node gets a second downstream or an edge that closes a cycle. Most nodes never need it.
struct Downstreams::Several {
  Several();
  ~Several();
  const List& make_list();
  void drop_replaced();
  void add(Upstreams* inlet, bool counted) PENSTOCK_REQUIRES(shape_mutex());  // call changed() afterwards
  void changed() PENSTOCK_REQUIRES(shape_mutex());
  void drop_all_replaced() PENSTOCK_REQUIRES(shape_mutex());
  Upstreams* only() const PENSTOCK_REQUIRES(shape_mutex());

  std::atomic<std::size_t> count{0};
  std::atomic<Upstreams*> single{nullptr};  // the result of only(), for threads without the lock
  // Most graphs do not change after their first element. So the first list is never freed, and needs no count of walkers.
  std::unique_ptr<List> first_list PENSTOCK_GUARDED_BY(shape_mutex());
  std::atomic<const List*> first_if_current{nullptr};
  std::atomic<List*> current{nullptr};  // owned; null until the next element needs it
  std::atomic<int> walkers{0};
  std::atomic<bool> any_replaced{false};
  std::unique_ptr<List> replaced PENSTOCK_GUARDED_BY(shape_mutex());
  const std::unique_ptr<Edges> edges PENSTOCK_PT_GUARDED_BY(shape_mutex());
};

// Reads the current list, and keeps it alive while it is replaced.
class Downstreams::Walk {
 public:
  explicit Walk(Several& of) : list_(of.first_if_current.load(std::memory_order_acquire)) {
    if (list_ != nullptr) [[likely]]
      return;
    counted_in_ = &of;
    of.walkers.fetch_add(1);
    const List* list = of.current.load();
    list_ = list != nullptr ? list : &of.make_list();
  }
  ~Walk() {
    if (counted_in_ == nullptr) [[likely]]
      return;
    Several& of = *counted_in_;
    if (of.walkers.fetch_sub(1) == 1 && of.any_replaced.load(std::memory_order_relaxed)) of.drop_replaced();
  }
  const List& list() const { return *list_; }

 private:
  const List* list_;
  Several* counted_in_ = nullptr;
};

template <class Visit>
void Downstreams::each(Visit visit) {
  Upstreams* one = only();
  Several* const several = one == nullptr ? several_.load() : nullptr;
  if (several != nullptr) one = several->single.load(std::memory_order_acquire);
  if (one != nullptr) {
    if (!one->destroyed()) visit(*one, true, false);
    return;
  }
  if (several == nullptr) return;
  const Walk walk(*several);
  const auto& edges = walk.list().edges;
  for (std::size_t i = 0; i < edges.size(); ++i) {
    const Edge edge = edges[i];
    if (!edge.inlet->destroyed()) visit(*edge.inlet, i + 1 == edges.size(), edge.closes_cycle);
  }
}

Upstreams* Downstreams::single() const {
  const Several* const several = several_.load(std::memory_order_acquire);
  return several != nullptr ? several->single.load(std::memory_order_acquire) : only();
}

std::size_t Downstreams::count() const {
  const Several* several = several_.load(std::memory_order_acquire);
  return several != nullptr ? several->count.load(std::memory_order_relaxed) : only() != nullptr ? 1 : 0;
}

Downstreams::Downstreams() = default;
Downstreams::~Downstreams() { delete several_.load(); }

void Downstreams::connect(Upstreams* inlet, OutletBase& outlet) {
  check_not_persisted(outlet.node());
  {
    const MutexLock lock(shape_mutex());
    check_not_destroyed(*outlet.node().life());
    check_not_destroyed(*inlet->node().life());
    const bool counted = !ended_;  // an inlet that is connected after the end never sees it
    const bool closes_cycle = leads_to(inlet->node(), outlet.node());
    inlet->add_upstream(outlet, counted);
    add(inlet, counted, closes_cycle);
    note_new_shape();
    note_branch(outlet, *inlet);
    replan_sequences_at(inlet->node());
  }
  tell_sources(outlet);
}

void Downstreams::add(Upstreams* inlet, bool counted, bool closes_cycle) {
  Several* several = several_.load();
  Upstreams* const only = only_.load();
  if (several == nullptr && only == nullptr && !closes_cycle) {
    only_counted_ = counted;
    only_.store(inlet);
    return;
  }
  several = &need_several();
  several->add(inlet, counted);
  if (closes_cycle) several->edges->closing_cycles.insert(inlet);
  if (closes_cycle) note_cycle();
  several->changed();
  choose_path();
}

Downstreams::Several& Downstreams::need_several() {
  if (Several* const several = several_.load()) return *several;
  auto* const several = new Several;
  if (Upstreams* const only = only_.load()) several->add(only, only_counted_);
  several->count = several->edges->inlets.size();
  several->single = several->only();
  several_.store(several);  // before only_ is cleared: a reader that finds no only_ must find this
  return *several;
}

void Downstreams::choose_path() {
  const Several* const several = several_.load();
  if (several == nullptr) return;  // add() and remove() set only_ themselves
  Upstreams* const only = is_inspected() ? nullptr : several->only();
  NodeMeter* const next = only != nullptr && watched() ? only->node().meter() : nullptr;
  direct_.store(next != nullptr && next->accept_direct_edge(*meter(), *only) ? meter() : nullptr);
  only_.store(watched() ? nullptr : only);
}

void Downstreams::watch(OutletMeter& meter) {
  if (watched()) return;
  need_several();
  meter_ = &meter;
  choose_path();
}

void Downstreams::show_to_snapshots() {
  is_recorded_ = true;
  show_to_sequencer();
}

void Downstreams::show_to_sequencer() {
  need_several();
  is_inspected_ = true;
  choose_path();
}

bool Downstreams::disconnect(Upstreams* inlet, OutletBase& outlet) {
  check_not_persisted(outlet.node());
  {
    const MutexLock lock(shape_mutex());
    if (!remove(inlet, outlet)) return false;
  }
  if (inlet->deserted()) inlet->tell_deserted();
  tell_sources(outlet);
  return true;
}

bool Downstreams::remove(Upstreams* inlet, OutletBase& outlet) {
  bool counted = only_counted_;
  if (Several* const several = several_.load()) {
    Edges& edges = *several->edges;
    const std::uint64_t number = edges.inlets.remove(inlet);
    if (number == 0) return false;
    counted = number < edges.first_uncounted;
    if (!inlet->listens()) --edges.deaf;
    if (!edges.inlets.contains(inlet)) edges.closing_cycles.erase(inlet);
    several->changed();
    choose_path();
  } else {
    if (only_.load() != inlet) return false;
    only_.store(nullptr);
  }
  Sequencer* const sequencer = sequencer_of(inlet->node());
  const bool is_end_withdrawn = sequencer != nullptr && sequencer->withdraw_end(outlet.node(), *inlet);
  inlet->remove_upstream(outlet, counted, ended_ && !is_end_withdrawn);
  note_new_shape();
  forget_branch(outlet.node(), *inlet);
  replan_sequences_at(inlet->node());
  return true;
}

std::vector<Upstreams*> Downstreams::inlets() const {
  std::vector<Upstreams*> all;
  if (const Several* const several = several_.load()) {
    all.reserve(several->count);
    several->edges->inlets.each([&](Upstreams* inlet) { all.push_back(inlet); });
  } else if (Upstreams* const only = only_.load()) {
    all.push_back(only);
  }
  return all;
}

bool Downstreams::closes_cycle(Upstreams* inlet) const {
  const Several* const several = several_.load();
  return several != nullptr && several->edges->closing_cycles.contains(inlet);
}

void Downstreams::add_deaf(int change) {
  if (Several* const several = several_.load()) several->edges->deaf += change;
}

bool Downstreams::update_listening() {
  const Several* const several = several_.load();
  const Upstreams* const only = only_.load();
  const bool all_deaf = several != nullptr
                            ? several->count > 0 && several->edges->deaf == static_cast<int>(several->count)
                            : only != nullptr && !only->listens();
  const bool anybody = !ended_ && !all_deaf;
  return anybody_listens_.exchange(anybody) != anybody;
}

void Downstreams::pass(Mark mark, Delivery& delivery, OutletBase& outlet) {
  if (is_origin(delivery.origin())) {  // the element before a mark is not to blame for its errors
    const WithTime none(delivery, delivery.event_time(), delivery.partition());
    return pass(mark, delivery, outlet);
  }
  NodeBase& node = outlet.node();
  if (mark.is_end() && !ended_ && node.snapshotter() != nullptr) node.snapshotter()->input_ends(&delivery);
  if (mark.is_end() ? ended_.exchange(true) : ended_.load() && !mark.is_barrier()) return;
  if (mark.is_end() && node.awaits_flush()) delivery.fail(unflushed_error(node));
  const bool is_early_end = mark.is_end() && ends_early(node);
  if (is_early_end) tell_of_end(outlet);  // before the ends downstream stop the sources
  // A sink may hold the end until the next snapshot, whose barrier may wait behind the element that has ended the
  // stream.
  std::optional<Delivery> apart;
  Delivery& waiting =
      is_early_end && node.snapshotter() != nullptr && node.loop() != nullptr ? apart.emplace() : delivery;
  {
    BranchVisit visit(node, false);
    if (mark.is_watermark()) visit.hold_if_paused(delivery);
    each([&](Upstreams& inlet, bool, bool closes_cycle) {
      visit.next_branch();
      Sequencer* const sequencer = is_inspected() && !closes_cycle ? sequencer_of(inlet.node()) : nullptr;
      if (sequencer != nullptr) return sequencer->take_mark(node, inlet, mark, false, waiting);
      if (mark.is_end() || !closes_cycle) return inlet.pass(mark, node, waiting);
      if (mark.is_barrier()) pass_in_next_round(inlet, node, mark, delivery);
    });
  }
  node.pass_to_dead_letter(mark, waiting);
  if (apart) report_when_over(node, *std::move(apart));
  if (mark.is_end() && !is_early_end) tell_sources(outlet);
  if (auto* const work = mark.is_barrier() ? node.as_cancellable() : nullptr) work->cancel_if_unneeded();
}

void Downstreams::Several::add(Upstreams* inlet, bool counted) {
  const std::uint64_t number = edges->inlets.add(inlet);
  if (!counted) edges->first_uncounted = std::min(edges->first_uncounted, number);
  if (!inlet->listens()) ++edges->deaf;
}

Downstreams::Several::Several() : edges(std::make_unique<Edges>()) {}
Downstreams::Several::~Several() {
  drop_all_replaced();
  delete current.load();
}

// The list is replaced while other threads may still read it, so old lists are kept until no thread walks. A walker
// that starts after the exchange builds a new list. This needs sequentially consistent atomics.
void Downstreams::Several::changed() {
  count = edges->inlets.size();
  first_if_current = nullptr;
  if (List* const old = current.exchange(nullptr)) {
    old->replaced = std::move(replaced);
    replaced.reset(old);
    any_replaced = true;
  }
  single = only();
  if (any_replaced && walkers == 0) drop_all_replaced();
}

Upstreams* Downstreams::Several::only() const {
  Upstreams* const inlet = count == 1 ? edges->inlets.first() : nullptr;
  return edges->closing_cycles.contains(inlet) ? nullptr : inlet;
}

const Downstreams::List& Downstreams::Several::make_list() {
  const MutexLock lock(shape_mutex());
  if (const List* made = current.load()) return *made;
  if (const List* made = first_if_current.load()) return *made;
  auto list = std::make_unique<List>();
  list->edges.reserve(count);
  const auto& closing = edges->closing_cycles;
  edges->inlets.each([&](Upstreams* inlet) { list->edges.push_back({inlet, closing.contains(inlet)}); });
  if (!first_list) {
    first_list = std::move(list);
    first_if_current = first_list.get();
    return *first_list;
  }
  current.store(list.get());
  return *list.release();
}

void Downstreams::Several::drop_replaced() {
  const MutexLock lock(shape_mutex());
  if (walkers == 0) drop_all_replaced();  // otherwise the last walker comes here
}

void Downstreams::Several::drop_all_replaced() {
  // One at a time, because a recursive destruction could overflow the stack.
  while (replaced) replaced = std::move(replaced->replaced);
  any_replaced = false;
}

void OutletBase::push_to_all(void* value, Delivery& delivery, bool may_move, const ElementCalls& calls) {
  if (!downstreams_.is_inspected()) {
    return downstreams_.watched() ? push_watched(value, delivery, may_move, calls)
                                  : push_to_branches(value, delivery, may_move, calls, false);
  }
  if (downstreams_.watched()) return push_to_sequencer(value, delivery, may_move, calls);
  push_inspected(value, may_move, calls, delivery, {});
}

void OutletBase::push_to_branches(void* value, Delivery& delivery, bool may_move, const ElementCalls& calls,
                                  bool counts) {
  downstreams_.each([&](Upstreams& inlet, bool last, bool closes_cycle) {
    if (closes_cycle) [[unlikely]]
      return push_in_next_round(inlet, node(), value, last && may_move, calls, delivery);
    if (NodeMeter* const meter = counts ? inlet.node().meter() : nullptr) meter->taken(1);
    calls.push(inlet, value, last && may_move, delivery);
  });
}

bool OutletBase::push_inspected(void* value, bool may_move, const ElementCalls& calls, Delivery& delivery,
                                EdgeUse&& use) {
  NodeBase& from = node();
  use.is_recorded = downstreams_.is_recorded();
  bool has_run_long = false;
  BranchVisit visit(from, true);
  visit.hold_if_paused(delivery);
  downstreams_.each([&](Upstreams& inlet, bool last, bool closes_cycle) {
    visit.next_branch();
    const NodeBase& to = inlet.node();
    const ElementOnEdge element{value, last && may_move, calls, use};
    if (closes_cycle) {
      push_in_next_round(inlet, from, value, element.may_move, calls, delivery, use.turn);
    } else if (Sequencer* const sequencer = downstreams_.is_inspected() ? sequencer_of(to) : nullptr) {
      sequencer->take_element(from, inlet, element, delivery);
    } else {
      enter_element(from, inlet, element, delivery);
    }
    if (use.turn.weight != 0 && to.meter() != nullptr && to.meter()->has_run_long()) has_run_long = true;
  });
  return has_run_long;
}

void OutletBase::count_more(std::size_t elements) {
  if (!downstreams_.watched()) return;
  node().meter()->emitted(elements);
  downstreams_.each([&](Upstreams& inlet, bool, bool) {
    if (NodeMeter* const meter = inlet.node().meter()) meter->taken(elements);
  });
}

void OutletBase::prefetch_down(const Upcoming& next) {
  downstreams_.each([&](Upstreams& inlet, bool, bool closes_cycle) {
    if (!closes_cycle) inlet.prefetch_for(next);
  });
}

}  // namespace penstock::detail
