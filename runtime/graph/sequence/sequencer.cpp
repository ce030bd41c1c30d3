// Makes the elements and marks that come to a join wait until it is their turn, so that the join gets them in the order
// of a local graph.
#include "runtime/graph/sequence/sequencer.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "runtime/graph/outcome_delivery.hpp"
#include "runtime/graph/sequence/sequence_plan.hpp"
#include "runtime/graph/sequence/sequencer_input.hpp"
#include "runtime/graph/write_burst.hpp"

namespace penstock::detail {

// An action of after_waiting(), which runs when the entries up to `last_arrival` have passed.
struct Sequencer::PendingAction {
  std::uint64_t last_arrival;
  std::size_t entries;  // the entries that still have to pass
  Action action;
  Delivery delivery;
};

Sequencer::Sequencer(NodeBase& node)
    : node_(node),
      awaits_partners_(node.inlets().size() > 1 && !node.facts().uses_event_time),
      waiter_(std::make_shared<SequenceWaiter>()) {
  shape_mutex().assume_held();
  if (awaits_partners_) watch(node);  // the meter tells whether the node has emitted anything
  // A tracker upstream calls this on any thread when its earliest element has left. Entries here may then have their
  // turn.
  waiter_->wake = [life = node.life(), this] {
    if (const auto loop = life->context().domain->shared_loop()) {
      loop->post(WhileAlive(life, [this] {
        UniqueLock lock(sequence_mutex());
        waiter_->is_woken = false;
        lock.unlock();
        const WriteBurst burst(node_.loop());
        pump();
      }));
    }
  };
}

// The nodes downstream must not wait for the entries, even if a callback still refers to an input.
Sequencer::~Sequencer() PENSTOCK_NOT_ANALYSED {
  for (const InputPtr& input : inputs_) {
    input->entries.clear();
    input->blocked.clear();
    input->pause_for_watermarks.reset();
    for (auto& [label, unpaired] : input->unpaired) unpaired.pause.reset();
  }
}

// ---- the shape ----------------------------------------------------------------------------------

Sequencer::InputPtr Sequencer::find(const NodeBase& from, const Upstreams& inlet) const {
  const std::uint64_t id = from.life()->id();
  for (const InputPtr& input : inputs_) {
    if (input->from == id && input->inlet == &inlet) return input;
  }
  return nullptr;
}

Sequencer::InputPtr Sequencer::need_input(const GraphEdge& edge) {
  if (InputPtr known = find(edge.from, edge.inlet)) return known;
  InputPtr input = inputs_.emplace_back(std::make_shared<Input>(edge.from.life()->id(), edge.inlet));
  input->has_ended = has_passed_end(edge.from);
  return input;
}

Shared<SequenceTracker> Sequencer::tracker_of(const GraphEdge& edge) {
  const MutexLock lock(sequence_mutex());
  return need_input(edge)->tracker;
}

bool Sequencer::has_ended(const GraphEdge& edge) {
  const MutexLock lock(sequence_mutex());
  return need_input(edge)->has_ended;
}

void Sequencer::plan(std::vector<InputPlan> inputs, bool is_needed, bool is_last) {
  using Use = SequenceTracker::Use;
  {
    const MutexLock lock(sequence_mutex());
    for (const InputPtr& input : inputs_) input->is_connected = false;
    SequenceTrackers upstream;
    for (InputPlan& plan : inputs) {
      const InputPtr input = need_input(plan.edge);
      input->is_connected = true;
      input->is_in_cycle = plan.is_in_cycle;
      input->has_own_queue = plan.has_own_queue;
      add_trackers(upstream, plan.upstream.all);
      input->tracker->plan(plan.orders_watermarks ? Use::kResults : Use::kDeadLetters, std::move(plan.upstream));
    }
    // A stream that was disconnected stays until its elements have passed. Only then can no other object refer to its
    // input.
    std::erase_if(inputs_, [](const InputPtr& input) PENSTOCK_REQUIRES(sequence_mutex()) {
      return !input->is_connected && input.use_count() == 1 &&
             SequenceTracker::earliest_of({input->tracker}) == nullptr;
    });
    const bool has_former_input = inputs_.size() > inputs.size();  // whose elements still wait for their turn
    trackers_ = is_needed || has_former_input ? std::move(upstream) : SequenceTrackers();
    for (const InputPtr& input : inputs_) add_trackers(trackers_, {input->tracker});
    is_needed_ = is_needed;
    may_lead_ = is_last && !awaits_partners_;  // deliver() needs the number of an element that waits for a partner.
  }
  if (waiting_ > 0) waiter_->wake();
}

bool Sequencer::delays_end(const NodeBase& from, const Upstreams& inlet) const {
  const MutexLock lock(sequence_mutex());
  const InputPtr input = find(from, inlet);
  return input && input->waiting_ends > 0;
}

bool Sequencer::withdraw_end(const NodeBase& from, const Upstreams& inlet) {
  const MutexLock lock(sequence_mutex());
  const InputPtr input = find(from, inlet);
  if (!input || input->waiting_ends == 0) return false;
  --input->waiting_ends;
  return true;
}

// With one open input, as after the end of a table, there is nothing to put in order.
void Sequencer::note_end(const NodeBase& from, const Upstreams& inlet) {
  {
    const MutexLock lock(sequence_mutex());
    if (const InputPtr input = find(from, inlet)) input->has_ended = true;
    const auto is_open = [](const InputPtr& input)
                             PENSTOCK_REQUIRES(sequence_mutex()) { return input->is_connected && !input->has_ended; };
    if (std::ranges::count_if(inputs_, is_open) != 1) return;
  }
  const MutexLock lock(shape_mutex());
  plan_sequences(*node_.graph());
}

// ---- arrivals -----------------------------------------------------------------------------------

// The input leads if a new number would be the earliest. That is so if its parent is the earliest, or if all queues
// are empty.
bool Sequencer::find_lead(const NodeBase& from, const Upstreams& inlet) {
  const Lead former = std::move(lead_);  // It is destroyed after the lock is released.
  const MutexLock lock(sequence_mutex());
  InputPtr input = find(from, inlet);
  if (!input || !input->entries.empty() || input->tracker->find_parent() != SequenceTracker::earliest_of(trackers_))
    return false;
  lead_ = {std::move(input), SequenceTracker::version()};
  return true;
}

void Sequencer::take_element(NodeBase& from, Upstreams& inlet, const ElementOnEdge& element, Delivery& delivery) {
  // `now` passes the element to the node at once. `later` stores the element in an action, for the case that it must
  // wait.
  const auto now = [&](Delivery& own) { enter_element(from, inlet, element, own); };
  if (pass_at_once(from, inlet, now, false, delivery)) return;
  const ElementCalls& calls = element.calls;
  const auto later = [&]() -> Action {
    std::unique_ptr<void, void (*)(void*)> kept(calls.keep(element.value, element.may_move), calls.free);
    return [life = from.life(), &inlet, &calls, use = element.use, kept = std::move(kept)](Delivery& own) {
      const NodePtr sender = life->pin();  // only snapshots need it, and then no node can be destroyed
      enter_element(sender ? *sender : inlet.node(), inlet, {kept.get(), true, calls, use}, own);
    };
  };
  try {
    take(from, inlet, {.is_row = *calls.type != typeid(Failure)}, now, later, delivery);
  } catch (...) {  // the element cannot be copied
    node_.handle_error(std::current_exception(), delivery);
  }
}

void Sequencer::take_mark(NodeBase& from, Upstreams& inlet, Mark mark, bool has_dead_letters, Delivery& delivery) {
  const auto now = [&](Delivery& own) { inlet.pass(mark, from, own); };
  if (!mark.is_watermark() || has_dead_letters || !pass_at_once(from, inlet, now, true, delivery))
    take_mark_in_turn(from, inlet, mark, has_dead_letters, delivery);
}

void Sequencer::take_mark_in_turn(NodeBase& from, Upstreams& inlet, Mark mark, bool has_dead_letters,
                                  Delivery& delivery) {
  const auto pass = [this, life = from.life(), &inlet, mark, has_dead_letters](Delivery& own) {
    const NodePtr sender = life->pin();
    if (!sender) return;
    if (mark.is_end()) note_end(*sender, inlet);
    enter_mark(*sender, inlet, mark, has_dead_letters, own);
  };
  if (is_idle()) return pass(delivery);
  const auto later = [&]() -> Action { return pass; };
  take(from, inlet, {.mark = mark}, pass, later, delivery);
}

void Sequencer::take_action(NodeBase& from, Upstreams& inlet, Action action, Delivery& delivery) {
  if (is_idle()) return action(delivery);
  const auto later = [&] { return std::move(action); };
  const auto now = [&](Delivery& own) { action(own); };
  take(from, inlet, {}, now, later, delivery);
}

void Sequencer::after_waiting(Action action, Delivery& delivery) {
  if (waiting_ == 0) return action(delivery);
  pending_actions_.push_back({arrivals_, waiting_, std::move(action), delivery.hold()});
}

// Numbers the entry. It calls `now` if the entry is the earliest one, and otherwise stores the action that `later`
// makes. Then it makes the sender wait if the input has too many entries.
void Sequencer::take(NodeBase& from, Upstreams& inlet, Entry entry, Pass now, absl::FunctionRef<Action()> later,
                     Delivery& sender) {
  UniqueLock lock(sequence_mutex());
  const InputPtr input = find(from, inlet);
  const bool is_mark = entry.mark.has_value();
  const bool is_watermark = is_mark && entry.mark->is_watermark();
  // Two cases need no turn: an edge that the plan does not know, and a watermark on an edge of dead letters at which
  // nothing waits.
  if (!input || (is_watermark && !input->tracker->orders_watermarks() && input->entries.empty())) {
    lock.unlock();
    return now(sender);
  }
  Reservation reservation = input->tracker->reserve_locked(1);
  const bool is_next =
      !is_passing_ && input->entries.empty() && SequenceTracker::earliest_of(trackers_) == input->tracker.get();
  if (!is_next && entry.is_end()) ++input->waiting_ends;
  lock.unlock();

  if (is_next) {
    is_passing_ = true;
    // Only an element that may wait for a partner needs the separate delivery of deliver().
    if (is_mark || !awaits_partners_) {
      now(sender);
    } else {
      deliver(input, sender.stamp(), &sender, now);
    }
    reservation = {};
    is_passing_ = false;
  } else {
    entry.pass = later();
    entry.delivery = entry.keeps_sender() ? sender.hold() : Delivery(sender.stamp());
    entry.reservation = std::move(reservation);
    entry.arrival = ++arrivals_;
    if (entry.is_row) ++waiting_elements_;
    if (waiting_++ == 0) flight_ = Flight(node_.graph());
    input->entries.push_back(std::move(entry));
  }
  pump();
  hold_back(*input, is_mark, sender);
  if (is_watermark && input->entries.size() > kMostWaitingWithWatermarks && !input->pause_for_watermarks) {
    const MutexLock again(sequence_mutex());
    input->pause_for_watermarks = std::make_unique<Pause>(input->tracker, std::nullopt);
  }
}

// ---- passing ------------------------------------------------------------------------------------

// Passes all entries whose turn has come. It does not yield to the loop in between: once the table of a look_up() has
// ended, a block passes that node directly, and would overtake entries that were left here.
void Sequencer::pump() {
  owes_pump_ = is_passing_;
  if (is_passing_ || waiting_ == 0) return;
  is_passing_ = true;
  while (const InputPtr input = next_input()) pass_first(input);
  is_passing_ = false;
  if (waiting_ == 0) flight_ = {};
}

// Returns null if a queue upstream has an earlier element than all that wait here.
Sequencer::InputPtr Sequencer::next_input() {
  if (waiting_ == 0 || node_.life()->destroyed()) return nullptr;
  const MutexLock lock(sequence_mutex());
  SequenceTracker* const earliest = SequenceTracker::earliest_of(trackers_);
  for (const InputPtr& input : inputs_) {
    if (input->tracker.get() == earliest) return input;
  }
  earliest->notify_later(waiter_);
  return nullptr;
}

// Gives the node the oldest entry of this input. Then it releases senders for which there is room now, and runs the
// actions of after_waiting() that have waited only for this entry.
void Sequencer::pass_first(const InputPtr& input) {
  const std::uint64_t arrival = input->entries.front().arrival;
  {
    Entry entry = std::move(input->entries.front());
    input->entries.pop_front();
    if (entry.is_row) --waiting_elements_;
    // Subtracts this end from `waiting_ends`. If that count is 0 already, withdraw_end() has taken the end back.
    const auto is_withdrawn = [&input] {
      const MutexLock lock(sequence_mutex());
      return std::exchange(input->waiting_ends, std::max<std::size_t>(input->waiting_ends, 1) - 1) == 0;
    };
    if (!entry.keeps_sender()) {
      Stamp stamp = std::exchange(entry.delivery, {}).stamp();
      deliver(input, std::move(stamp), nullptr, [&](Delivery& own) { entry.pass(own); });
    } else if (!entry.is_end() || !is_withdrawn()) {
      guarded(node_, entry.delivery, [&] { entry.pass(entry.delivery); });
    }
  }
  --waiting_;
  regulate(*input);
  for (PendingAction& pending : pending_actions_) pending.entries -= arrival <= pending.last_arrival ? 1 : 0;
  while (!pending_actions_.empty() && pending_actions_.front().entries == 0) {
    PendingAction passed = std::move(pending_actions_.front());
    pending_actions_.erase(pending_actions_.begin());
    passed.action(passed.delivery);
  }
}

// Passes an entry to the node, and decides who waits if the node or a later one holds it. The entry gets a separate
// delivery, so that its sender does not wait for a partner. `sender` is null if the entry has waited here.
void Sequencer::deliver(const InputPtr& input, Stamp stamp, Delivery* sender, Pass pass) {
  Delivery own(std::move(stamp));
  const std::uint64_t emitted = awaits_partners_ ? node_.meter()->emitted_so_far() : 0;
  {
    // Within an OutcomeDelivery, an emit() into scatter() does not wait for a slot (outcome_delivery.hpp). The new
    // delivery gets that right if the entry has waited here, or if its sender is a result or has gone round a cycle.
    const Delivery* const outcome = OutcomeDelivery::in_progress();
    std::optional<OutcomeDelivery> scope;
    if (sender == nullptr || (outcome != nullptr ? outcome->id() == sender->id() : sender->came_round()))
      scope.emplace(own);
    guarded(node_, own, [&] { pass(own); });
  }
  // Case 1: no node has held the delivery, so only its error remains to be passed on.
  if (own.immediate()) {
    if (std::exception_ptr error = own.take_error()) {
      if (sender != nullptr) {
        sender->fail(std::move(error));
      } else {
        node_.graph()->report(std::move(error));
      }
    }
    return;
  }
  // If the join has held the element and emitted nothing, the element waits for a partner: it is *unpaired*.
  const bool is_unpaired = awaits_partners_ && node_.meter()->emitted_so_far() == emitted;
  // Case 2: a node downstream holds the delivery, and the sender is still here, so the sender waits for that node.
  if (sender != nullptr && !is_unpaired && !input->is_in_cycle) {
    return std::move(own).finish([held = sender->hold()](std::exception_ptr error) mutable {
      if (error) held.fail(std::move(error));
    });
  }
  // Case 3: the element waits for a partner. It counts against the first queue that it has entered.
  if (is_unpaired) {
    UniqueLock lock(sequence_mutex());
    const std::uint16_t label = input->tracker->label_of_first_queue();
    lock.unlock();
    count_unpaired(*input, label, true);
    return finish_later(node_, std::move(own), [this, input, label] { count_unpaired(*input, label, false); });
  }
  // Case 4: a node downstream holds the delivery, but no sender can wait. The entry counts against the input's limit.
  ++input->unfinished;
  finish_later(node_, std::move(own), [this, input] {
    --input->unfinished;
    regulate(*input);
  });
}

}  // namespace penstock::detail
