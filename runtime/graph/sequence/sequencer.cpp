// Makes the elements and marks that come to a join wait until it is their turn, so that the join gets them in the order
// of a local graph. It also limits how many may wait, by making their senders wait.
#include "runtime/graph/sequence/sequencer.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "runtime/graph/outcome_delivery.hpp"
#include "runtime/graph/sequence/sequence_plan.hpp"
#include "runtime/graph/write_burst.hpp"

namespace penstock::detail {
namespace {

// The limits of the entries that wait at one input. If a queue feeds only this input, a small limit is enough, because
// further elements can stay in that queue. Any other sender also feeds the tasks for which the elements here wait. It
// needs a large limit, so that it can start many tasks.
constexpr std::size_t kMostWaitingAfterOwnQueue = 16;
constexpr std::size_t kMostWaitingOtherwise = 1024;
// If a watermark comes while more entries than this wait at its input, the queues at the start of the graph are paused.
constexpr std::size_t kMostWaitingWithWatermarks = 65'536;

std::size_t largest_capacity(const SequenceTrackers& trackers) {
  std::size_t largest = 0;
  for (const Shared<SequenceTracker>& each : trackers) largest = std::max(largest, each->capacity());
  return largest;
}

// While it exists, emit() waits at the *first queues* before an input, which are those that have no queue before them.
// Destroy it without sequence_mutex().
class Pause {
 public:
  // With a label, only the first queue with that label is paused. If none has it, as for an element of a timer, all are
  // paused.
  Pause(const Shared<SequenceTracker>& input, std::optional<std::uint16_t> label) PENSTOCK_REQUIRES(sequence_mutex())
      : queues_(input->upstream().empty() ? SequenceTrackers{input} : input->upstream()) {
    // The constructor keeps only the first queues, and of these only the ones with the label, if there are any.
    const auto is_later = [](const Shared<SequenceTracker>& queue)
                              PENSTOCK_REQUIRES(sequence_mutex()) { return !queue->upstream().empty(); };
    const auto is_other = [label](const Shared<SequenceTracker>& queue) { return queue->label() != label; };
    std::erase_if(queues_, is_later);
    if (!std::ranges::all_of(queues_, is_other)) std::erase_if(queues_, is_other);
    for (const Shared<SequenceTracker>& queue : queues_) queue->pause();
  }
  ~Pause() {
    for (const Shared<SequenceTracker>& queue : queues_) queue->resume();
  }
  Pause(const Pause&) = delete;
  Pause& operator=(const Pause&) = delete;

 private:
  SequenceTrackers queues_;
};

// The elements of one first queue that wait in the node for a partner.
struct Unpaired {
  std::size_t elements = 0;
  std::unique_ptr<Pause> pause;
};

}  // namespace

// An element, mark or action that waits for its turn.
struct Sequencer::Entry {
  std::optional<Mark> mark = {};
  bool is_row = false;  // it counts in waiting_elements()
  Action pass = {};
  Delivery delivery = {};  // the sender waits for an end or a barrier; otherwise it only has the stamp
  Reservation reservation = {};
  std::uint64_t arrival = 0;

  // Whether the sender waits until the entry has passed.
  bool keeps_sender() const { return mark && !mark->is_watermark(); }
  bool is_end() const { return mark && mark->is_end(); }
};

// One edge that leads to the node, with the entries that wait on it in their order.
struct Sequencer::Input {
  Input(std::uint64_t its_from, const Upstreams& its_inlet) : from(its_from), inlet(&its_inlet) {}

  const std::uint64_t from;  // the id of the sending node
  const Upstreams* const inlet;
  const Shared<SequenceTracker> tracker{new SequenceTracker};
  std::atomic<bool> is_in_cycle{false};
  std::atomic<bool> has_own_queue{false};
  bool is_connected PENSTOCK_GUARDED_BY(sequence_mutex()) = true;
  bool has_ended PENSTOCK_GUARDED_BY(sequence_mutex()) = false;
  std::size_t waiting_ends PENSTOCK_GUARDED_BY(sequence_mutex()) = 0;  // a stream may be connected twice

  std::deque<Entry> entries;
  std::size_t unfinished = 0;                  // elements that have waited here, and now wait downstream
  std::vector<Delivery> blocked;               // senders that wait for room
  std::map<std::uint16_t, Unpaired> unpaired;  // by the label of their first queue
  std::unique_ptr<Pause> pause_for_watermarks;
};

// An action of after_waiting(), which runs when the entries up to `last_arrival` have passed.
struct Sequencer::PendingAction {
  std::uint64_t last_arrival;
  std::size_t entries;  // the entries that still have to pass
  Action action;
  Delivery delivery;
};

Sequencer::Sequencer(NodeBase& node)
    : node_(node), has_ports_(node.inlets().size() > 1), waiter_(std::make_shared<SequenceWaiter>()) {
  shape_mutex().assume_held();
  watch(node);  // the meter tells whether the node has emitted anything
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

void Sequencer::plan(std::vector<InputPlan> inputs, bool is_needed) {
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

void Sequencer::take_element(NodeBase& from, Upstreams& inlet, const ElementOnEdge& element, Delivery& delivery) {
  // `now` passes the element to the node at once. `later` stores the element in an action, for the case that it must
  // wait.
  const auto now = [&](Delivery& own) { enter_element(from, inlet, element, own); };
  if (is_idle()) return now(delivery);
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
    // Only an element at a node with several inlets may wait for a partner, and so needs the separate delivery of
    // deliver().
    is_mark || !has_ports_ ? now(sender) : deliver(input, sender.stamp(), &sender, now);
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
  // The rest applies back-pressure. The comparison with the smallest limit spares the lock in limit_of(). A sender in a
  // cycle is not blocked.
  const std::size_t stored = input->entries.size() + input->unfinished;
  if (stored > kMostWaitingAfterOwnQueue && !input->is_in_cycle && stored > limit_of(*input))
    input->blocked.push_back(sender.hold());
  if (!is_mark) input->tracker->hold_if_paused(sender);
  if (is_watermark && input->entries.size() > kMostWaitingWithWatermarks && !input->pause_for_watermarks) {
    const MutexLock again(sequence_mutex());
    input->pause_for_watermarks = std::make_unique<Pause>(input->tracker, std::nullopt);
  }
}

// ---- passing ------------------------------------------------------------------------------------

// Passes all entries whose turn has come. It does not yield to the loop in between: once the table of a look_up() has
// ended, a block passes that node directly, and would overtake entries that were left here.
void Sequencer::pump() {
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
  const std::uint64_t emitted = has_ports_ ? node_.meter()->emitted_so_far() : 0;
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
    if (std::exception_ptr error = own.take_error())
      sender != nullptr ? sender->fail(std::move(error)) : node_.graph()->report(std::move(error));
    return;
  }
  // If the join has held the element and emitted nothing, the element waits for a partner: it is *unpaired*.
  const bool is_unpaired = has_ports_ && node_.meter()->emitted_so_far() == emitted;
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

// ---- back-pressure ------------------------------------------------------------------------------

std::size_t Sequencer::limit_of(const Input& input) const {
  if (input.has_own_queue) return kMostWaitingAfterOwnQueue;
  const MutexLock lock(sequence_mutex());
  return std::max(kMostWaitingOtherwise, largest_capacity(trackers_));
}

void Sequencer::regulate(Input& input) const {
  if (!input.blocked.empty() && input.entries.size() + input.unfinished <= limit_of(input) / 2)
    std::exchange(input.blocked, {}).clear();
  if (input.entries.size() <= kMostWaitingWithWatermarks / 2) input.pause_for_watermarks.reset();
}

// Counts an element that begins or ends to wait for a partner, and pauses its first queue if too many wait. A source
// may be ahead of its partners by the in-flight limit, in addition to the limit of the node.
void Sequencer::count_unpaired(Input& input, std::uint16_t first_queue, bool is_new) {
  Unpaired& unpaired = input.unpaired[first_queue];
  is_new ? ++unpaired.elements : --unpaired.elements;
  std::unique_ptr<Pause> ended;  // destroyed after the lock is released
  UniqueLock lock(sequence_mutex());
  if (unpaired.elements <= largest_capacity(input.tracker->upstream())) {
    ended = std::move(unpaired.pause);
  } else if (!unpaired.pause) {
    unpaired.pause = std::make_unique<Pause>(input.tracker, first_queue);
    lock.unlock();
    refuse_later();
  }
}

// Sets a timer that looks for a deadlock. If the paused source is the only one, and none of its elements is in flight,
// no partner can come. Then the waiting elements fail, as in a local graph.
void Sequencer::refuse_later() {
  Loop& loop = *node_.loop();
  loop.cancel(refusal_);
  const auto check = [this, emitted = node_.meter()->emitted_so_far()] {
    {
      const MutexLock lock(shape_mutex());
      // `false` asks about the local graph, in which no element waits for a task.
      if (!is_fed_by_one_source(node_, false)) return;
    }
    const auto is_paused = [](const InputPtr& input) {
      return std::ranges::any_of(input->unpaired, [](const auto& each) { return each.second.pause != nullptr; });
    };
    UniqueLock lock(sequence_mutex());
    if (std::ranges::none_of(inputs_, is_paused)) return;
    const bool is_stuck = SequenceTracker::earliest_of(trackers_) == nullptr;
    lock.unlock();
    // If no queue has an element and the join has emitted nothing since the timer was set, the waiting emits fail.
    if (is_stuck && node_.meter()->emitted_so_far() == emitted) node_.refuse_vain_waits();
    refuse_later();
  };
  refusal_ = loop.call_at(loop.now() + patience.in_vain.load(), node_.while_alive(check));
}

}  // namespace penstock::detail
