#include "penstock/detail/graph/node.hpp"

#include <algorithm>
#include <optional>

#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/observers.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_throttle.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"
#include "runtime/base/exception_cast.hpp"
#include "runtime/graph/cycle_end.hpp"
#include "runtime/graph/edge.hpp"
#include "runtime/graph/errors/error_origins.hpp"
#include "runtime/graph/errors/missing_elements.hpp"
#include "runtime/graph/errors/origins.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/graph/errors/wrong_results.hpp"
#include "runtime/graph/node_files.hpp"
#include "runtime/graph/passage.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/sequence/sequence_plan.hpp"

namespace penstock {

std::string Failure::text() const {
  const auto* const exception = detail::exception_cast<std::exception>(error);
  return exception != nullptr ? exception->what() : "unknown exception";
}

bool is_outage(const std::exception_ptr& error) {
  const auto* const known = detail::exception_cast<Error>(error);
  return known != nullptr && known->is_outage();
}

namespace detail {
namespace {

// Whether the node is a source that has emitted elements. Nothing records the calls of emit().
bool has_read_rows(const NodeBase& node) {
  const SourceControl* const source = node.as_source();
  const auto throttle = source != nullptr ? source->throttle() : nullptr;
  return throttle && throttle->elements() > 0;
}

// Whether the node is a source, and the error is about its whole input instead of one row.
bool is_error_of_input(const NodeBase& node, const std::exception_ptr& error) {
  const SourceControl* const source = node.as_source();
  return source != nullptr && (source->has_failed() || is_outage(error));
}

}  // namespace

NodeBase::NodeBase(NodeContext context, const char* kind, NodeFacts facts)
    : life_(new NodeLife(this, std::move(context), kind, facts)) {}
NodeBase::NodeBase(NodeContext context, Stateless kind, NodeFacts facts)
    : NodeBase(std::move(context), kind.kind, facts) {
  life_->set_stateless();
}

void NodeBase::saves(SavedState&) {
  if (!life_->is_stateless()) throw UndeclaredState();
}

NodeBase::~NodeBase() {
  forget_error_origins(*this);
  delete sequence_.load();
  delete snapshotter_.load();
  delete care_.load();
  delete meter_.load();
}

NodeMeter& NodeBase::need_meter() {
  if (meter() == nullptr) meter_ = new NodeMeter(has_read_rows(*this));
  return *meter();
}

NodeSequence& NodeBase::need_sequence() {
  if (sequence() == nullptr) sequence_ = new NodeSequence;
  return *sequence();
}

void NodeBase::start() {}
void NodeBase::dismantle() {}
const char* NodeBase::why_no_retry() const { return nullptr; }
bool NodeBase::waits_out_upstream() { return false; }
std::vector<NodePtr> NodeBase::hidden_nodes() { return {}; }
void NodeBase::wants_elements() {}
NodeBase::Holdup NodeBase::holdup() const { return {}; }
bool NodeBase::refuse_vain_waits() { return false; }
void NodeBase::lacks_element(const Upstreams*, const NodeBase&, Delivery&) {}
std::size_t NodeBase::unflushed_elements() const { return 0; }
std::size_t NodeBase::queued_elements() const { return 0; }
void NodeBase::flush_in_cycle(Delivery&) {}
bool NodeBase::has_final_flush() const { return false; }
void NodeBase::hold_until_emitted(Delivery&) {}
void NodeBase::change_timing(Timing&) const {}
void NodeBase::report(NodeReport&) const {}
void NodeBase::show_key(const Upstreams&, const void*, ElementObserver&) const {}
void NodeBase::on_restored(Delivery&) {}
void NodeBase::before_exit(Delivery&) {}
void NodeBase::set_name(std::string name) { life_->set_name(std::move(name)); }

std::vector<Upstreams*> NodeBase::inlets() {
  if (Upstreams* const inlet = as_inlet()) return {inlet};
  return {};
}

// Stored pointers would make each node larger, and virtual functions would be compiled for each type of node.
OutletBase* NodeBase::as_outlet() const { return dynamic_cast<OutletBase*>(const_cast<NodeBase*>(this)); }
Upstreams* NodeBase::as_inlet() const { return dynamic_cast<Upstreams*>(const_cast<NodeBase*>(this)); }
SourceControl* NodeBase::as_source() const { return dynamic_cast<SourceControl*>(const_cast<NodeBase*>(this)); }
Cancellable* NodeBase::as_cancellable() const { return dynamic_cast<Cancellable*>(const_cast<NodeBase*>(this)); }

bool takes_failures(Upstreams& inlet) { return dynamic_cast<Inlet<Failure>*>(&inlet) != nullptr; }

Loop& NodeBase::need_loop(const LoopRef& option) {
  life_->set_passes_later();
  LoopDomain& domain = *context().domain;
  if (option) {
    domain.set(option.get());
  } else {
    const std::shared_ptr<Loop> loop = domain.shared_loop();  // This call makes a provisional loop final.
    if (!loop) domain.set(default_loop());
  }
  domain.loop()->check_after_fork();
  return *domain.loop();
}

void OutletBase::close() {
  if (node().life()->close()) on_close();
}

namespace {

template <class Enter>
void in_next_round(NodeBase& node, Enter enter, Delivery& delivery) {
  if (Loop* const loop = node.loop()) {
    loop->post(
        node.while_alive([enter = std::move(enter), held = delivery.hold_for_next_round()]() mutable { enter(held); }));
  } else {
    delivery.add_round(std::move(enter));
  }
}

}  // namespace

void push_in_next_round(Upstreams& inlet, NodeBase& from, void* value, bool last, const ElementCalls& calls,
                        Delivery& delivery, MeterTurn turn) {
  NodeBase& node = inlet.node();
  try {
    auto enter = [&inlet, &from, &calls, turn,
                  element =
                      std::unique_ptr<void, void (*)(void*)>(calls.keep(value, last), calls.free)](Delivery& later) {
      if (inlet.destroyed()) return;
      ++inlet.passage().returns;
      NodeSnapshotter* const snapshotter = inlet.node().snapshotter();
      if (snapshotter != nullptr && !snapshotter->element_enters(inlet, from, element.get(), later)) return;
      enter_measured(inlet, {element.get(), true, calls, {.turn = turn}}, later);
    };
    in_next_round(node, std::move(enter), delivery);
  } catch (...) {
    node.handle_error(std::current_exception(), delivery);
  }
}

void pass_in_next_round(Upstreams& inlet, NodeBase& from, Mark barrier, Delivery& delivery) {
  const auto enter = [&inlet, &from, barrier](Delivery& later) {
    ++inlet.passage().returns;
    inlet.pass(barrier, from, later);
  };
  in_next_round(inlet.node(), enter, delivery);
}

void check_not_persisted(const NodeBase& node) {
  if (node.snapshotter() == nullptr) return;
  throw Error("the graph of '" + node.name() + "' is persisted, so it cannot change: build all of it before persist()");
}

bool awaits_other_shards(const NodeBase& member) {
  return member.snapshotter() != nullptr && member.snapshotter()->coordinator().awaits_other_shards();
}

void OutletBase::check_can_connect() const {
  check_not_persisted(const_cast<OutletBase*>(this)->node());
  if (can_copy() || downstreams_.count() == 0) return;
  throw Error(
      "these elements cannot be copied, so their stream can have only one downstream node, and it has one already: "
      "map() them to std::shared_ptr before the stream branches");
}

void NodeBase::set_dead_letter(Inlet<Failure>* inlet) {
  {
    const MutexLock lock(shape_mutex());
    check_not_destroyed(*life_);
    check_not_destroyed(*inlet->node().life());
    replace_dead_letter(inlet);
  }
  wants_elements();
  set_error_kind(ErrorPolicy::Kind::kDeadLetter);
}

NodeBase::Care& NodeBase::need_care() {
  Care* care = care_.load();
  if (care != nullptr) return *care;
  auto made = std::make_unique<Care>();
  return care_.compare_exchange_strong(care, made.get()) ? *made.release() : *care;
}

void NodeBase::replace_dead_letter(Inlet<Failure>* inlet) {
  Inlet<Failure>* const before = dead_letter();
  if (before != nullptr) before->remove_dead_letter_of(*this);
  note_new_shape();
  if (inlet != nullptr) {
    Care& care = need_care();
    care.closes_cycle = leads_to(inlet->node(), *this);
    if (care.closes_cycle) note_cycle();
    inlet->add_dead_letter_of(*this);
    care.dead_letter = inlet;
  } else if (Care* care = care_.load()) {
    care->dead_letter = nullptr;
  }
  if (before != nullptr) replan_sequences_at(before->node());
  if (inlet != nullptr) replan_sequences_at(inlet->node());
}

Inlet<Failure>* NodeBase::dead_letter() const {
  const Care* care = care_.load();
  return care != nullptr ? care->dead_letter.load() : nullptr;
}

void NodeBase::pass_down(Mark mark, Delivery& delivery) {
  if (mark.is_probe()) return;
  if (mark.is_barrier()) snapshotter()->barrier_leaves(mark);
  auto* const outlet = as_outlet();
  outlet != nullptr ? outlet->downstreams().pass(mark, delivery, *outlet) : pass_to_dead_letter(mark, delivery);
}

void NodeBase::pass_to_dead_letter(Mark mark, Delivery& delivery) {
  Inlet<Failure>* const errors = dead_letter();
  if (errors == nullptr) return;
  if (mark.is_end()) truncate_dead_letter_files(*this, errors->node());
  if (dead_letter_closes_cycle()) {
    if (mark.is_barrier()) pass_in_next_round(*errors, *this, mark, delivery);
  } else if (!mark.is_probe()) {
    Sequencer* const sequencer = sequencer_of(errors->node());
    sequencer != nullptr ? sequencer->take_mark(*this, *errors, mark, true, delivery)
                         : enter_mark(*this, *errors, mark, true, delivery);
  }
}

void NodeBase::handle_error(std::exception_ptr error, Delivery& delivery) {
  if (const Care* care = care_.load(); care != nullptr && care->catcher != nullptr) {
    *care->catcher = std::move(error);
  } else {
    give_up(std::move(error), {}, delivery);
  }
}

void NodeBase::give_up(std::exception_ptr error, std::any element, Delivery& delivery) {
  give_up(std::move(error), std::move(element), delivery, "");
}

void NodeBase::give_up(std::exception_ptr error, std::any element, Delivery& delivery, std::string node) {
  const Cause cause = cause_of(error);
  if (cause == Cause::kNoMemory) release_spare_memory();
  const bool is_skipped = life_->error_kind() == ErrorPolicy::Kind::kSkip;
  const bool needs_origin =
      (cause == Cause::kElement || cause == Cause::kFullNode) && (!is_skipped || meter() != nullptr);
  const ElementOrigin origin = needs_origin ? origin_of_failure(*this, error, delivery) : ElementOrigin();
  if (!is_skipped) note_error_origin(*this, error, origin);
  if (ElementObserver* const samples = samples_of(*this)) samples->failed(*this, error, element, delivery);
  if (meter() != nullptr && !element.has_value() && is_error_of_input(*this, error)) note_rowless_error(*this);
  if (meter() != nullptr) meter()->failed(error, origin.text());
  if (ends_as_outage(*this, cause, error)) {
    delivery.token().mark_not_done();
    // A source that has failed continues at its next start().
    const auto* const source = as_source();
    if (source == nullptr || !source->has_failed()) life_->set(NodeLife::kHasLostElements);
    if (snapshotter() != nullptr) snapshotter()->element_is_lost(error);
    if (cause == Cause::kWrongResult) stop_job(*this);
    return delivery.fail(std::move(error));
  }
  if (!is_error_of_input(*this, error)) note_missing_element(*this, delivery);
  switch (life_->error_kind()) {
    case ErrorPolicy::Kind::kRaise:
      keep_file_of_failure(*this, origin);
      note_unhandled_error(*this, error);
      delivery.fail(std::move(error));
      return;
    case ErrorPolicy::Kind::kSkip:
      return;
    case ErrorPolicy::Kind::kDeadLetter:
      return send_dead_letter({std::move(error), node.empty() ? name() : std::move(node), std::move(element)},
                              delivery);
  }
}

void NodeBase::send_dead_letter(Failure failure, Delivery& delivery) {
  Inlet<Failure>* const inlet = dead_letter();
  const bool destroyed = inlet == nullptr;
  if (destroyed || leads_back(inlet->node())) {
    note_unhandled_error(*this, failure.error);
    return delivery.fail(std::move(failure.error));
  }
  if (care_.load()->closes_cycle) {
    return push_in_next_round(*inlet, *this, &failure, true, kElementCalls<Failure>, delivery);
  }
  const ElementOnEdge element{
      &failure, true, kElementCalls<Failure>, {.is_recorded = inlet->node().snapshotter() != nullptr}};
  Sequencer* const sequencer = sequencer_of(inlet->node());
  sequencer != nullptr ? sequencer->take_element(*this, *inlet, element, delivery)
                       : enter_element(*this, *inlet, element, delivery);
}

bool NodeBase::leads_back(NodeBase& errors) {
  auto& known = care_.load()->leads_back;
  const std::uint64_t version = shape_version();
  if (const std::uint64_t last = known; last == Care::kNotKnown || last / 2 != version) {
    known = 2 * version + (fails_into_itself(*this, errors) ? 1 : 0);
  }
  return known % 2 != 0;
}

}  // namespace detail
}  // namespace penstock
