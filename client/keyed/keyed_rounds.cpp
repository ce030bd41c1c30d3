// Keeps the input of a distributed keyed_process() in order while workers make its calls in advance, so that the
// results equal those of the local node.
//
// The header explains steps, batches, rounds and effect logs.
//
// An element or a watermark is first an *input*. admit() turns it into steps of the next batch. pump() takes the steps
// of the present batch in order, and pauses for a round when a key has no effect log. When that batch is done, the next
// one takes its place. `typed_` is the node itself, which stores the values and keys.
#include "penstock/detail/keyed_rounds.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <utility>

#include "client/keyed/round_tasks.hpp"
#include "client/log.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/codec/pointer_free.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/tasks/keyed_batch.hpp"
#include "runtime/graph/sequence/sequence_tracker.hpp"
#include "runtime/graph/write_burst.hpp"

namespace penstock::detail {
namespace {

// A barrier waits for two batches, so their size follows the speed of the functions and of the nodes downstream.
constexpr std::chrono::duration<double> kTimeOfStepBatch = std::chrono::milliseconds{100};
// A batch may always have so many steps for each thread of the cluster.
constexpr std::size_t kLeastStepsPerThread = 8;
// The limit on the steps grows to at most this multiple of the elements in the last batch.
constexpr std::size_t kMostGrowthOfStepBatch = 8;
// A batch is also full when its encoded elements have this size.
constexpr std::size_t kMostBytesOfStepBatch = std::size_t{8} << 20;
// After so many steps, other handlers of the loop get their turn.
constexpr int kStepsInTurn = 1024;

}  // namespace

// Holds the input of a keyed_process() node in two batches. New inputs become steps of the next batch, while the node
// takes the steps of the present one in order. An input that does not fit waits in inputs_ and holds its delivery,
// which gives back-pressure. The graph counts the node as in flight until both batches and inputs_ are empty.
class KeyedRounds::Queue {
 public:
  // An input is an element or a mark that is not a step yet. The typed node stores the value of an element.
  struct Input {
    // kFlush fires all remaining timers without passing a watermark on. kOtherMark is a barrier, a probe or the end.
    enum class Kind : std::uint8_t { kElement, kWatermark, kFlush, kOtherMark };

    Kind kind;
    Mark mark = {};
    Stamp stamp = {};
    Duration clock = {};
    // Says whether the watermark has advanced that of the node. It is set once the node has seen the watermark.
    std::optional<bool> advances = {};
    Delivery held = {};
    // While the reservation exists, joins downstream take nothing that comes after this input.
    Reservation reservation = {};
  };

  Queue(KeyedRounds& typed, const Bases& self, const KeyTimers* timers, const Client& client, const StageSpec& stage,
        const KeyedProcessOptions& options)
      : typed_(typed),
        inlet_(self.inlet),
        node_(self.node),
        outlet_(self.outlet),
        timers_(timers),
        sequence_(track_sequence(node_)),
        tasks_(typed, node_, present_, timers, client, stage, options),
        most_steps_(kLeastStepsPerThread * tasks_.threads()) {
    node_.need_loop({});
  }
  ~Queue() = default;
  Queue(const Queue&) = delete;
  Queue& operator=(const Queue&) = delete;

  RoundTasks& tasks() { return tasks_; }
  bool is_busy() const { return flight_.has_value(); }
  bool drops_calls() const { return drops_calls_; }

  // Cancels the tasks of the round if the stream has ended early. Any thread may call it.
  void cancel_later() {
    node_.loop()->post(node_.while_alive([this] {
      if (typed_.is_unneeded()) tasks_.cancel_round();
    }));
  }

  // Admits the input, or makes it wait behind earlier ones. If the node was idle and now has work, it starts pump().
  void enter(Input input, Delivery& delivery) {
    input.reservation = sequence_->reserve(1);
    if (!inputs_.empty() || !admit(input)) inputs_.emplace_back(std::move(input)).held = delivery.hold();
    if (is_busy() || (inputs_.empty() && next_.steps.empty())) return;
    flight_.emplace(node_.graph());
    pump_later();
  }

  // Adds the step of an element, and encodes the element for the workers. If the encoding or the key function throws,
  // the step keeps the error, so that the element fails in its turn.
  void add_step(RoundElement element, const absl::FunctionRef<KeyNumber(std::string&)>* encode) {
    const std::size_t first_byte = next_.elements.size();
    const ElementHead head{element.stamp.time, element.until};
    StepBatch::Step& step = add({.element = std::move(element), .has_element = true});
    if (encode == nullptr) return;
    try {
      append_bytes(head, next_.elements);
      KeyNumber number = 0;
      KeyedBatchWriter(next_.elements).text_of([&](std::string& out) { number = (*encode)(out); });
      if (number >= next_.elements_left.size()) next_.elements_left.resize(number + 1);
      ++next_.elements_left[number];
      step.element.key = number;
    } catch (...) {
      step.element.error = std::current_exception();
    }
    step.bytes = next_.elements.size() - first_byte;
    // A late element may set timers that are due at once. So a step without an element follows, which fires them.
    if (timers_ != nullptr && head.time < head.until) add({.element = {.stamp = {}, .until = head.until}});
  }

 private:
  // ---- the next batch

  StepBatch::Step& add(StepBatch::Step step) {
    next_.until = std::max(next_.until, step.element.until);
    ++added_steps_;
    return next_.steps.emplace_back(std::move(step));
  }
  bool is_full() const { return next_.steps.size() >= most_steps_ || next_.elements.size() >= kMostBytesOfStepBatch; }
  bool has_steps() const { return !present_.steps.empty() || !next_.steps.empty(); }

  // Turns the input into steps of the next batch. Returns false if the input must wait.
  bool admit(Input& input) {
    if (is_full() || input.kind == Input::Kind::kOtherMark) return false;
    if (input.kind == Input::Kind::kElement) {
      typed_.admit(std::move(input.stamp), input.clock);
    } else if (!admit_watermark(input)) {
      return false;
    }
    if (input.reservation) admitted_.emplace_back(added_steps_, std::move(input.reservation));
    release_done_inputs();
    return true;
  }

  // Joins downstream wait for an input until all steps that it has caused are done. The step that is running counts as
  // done already, so an input that enters meanwhile must not release it.
  void release_done_inputs() {
    if (is_in_step_) return;
    while (!admitted_.empty() && admitted_.front().first <= steps_of_earlier_batches_ + present_.done_steps)
      admitted_.pop_front();
  }

  // Adds a step for each element that has waited in the node for this watermark, and then one for the watermark itself.
  // Returns false if the watermark must wait. A later call continues where this one has stopped. The watermark
  // kEndOfTime *flushes* the node: it releases all waiting elements, and fires all remaining timers.
  bool admit_watermark(Input& input) {
    const EventNanos time = input.mark.time;
    if (!input.advances.has_value()) {
      // advance() refuses the flush if the input is incomplete (TimeFigures::may_flush()). An earlier step can still
      // make it incomplete, for example by losing its element in an outage. So all earlier steps must be done first.
      if (time == kEndOfTime && has_steps()) return false;
      input.advances = typed_.advance(time);
    }
    const bool advances = input.advances.value_or(false);
    while (advances && typed_.release(time)) {
      if (is_full()) return false;
    }
    // The step of the flush must not share a batch with earlier elements. context.has_ended() is true only for timers
    // that fire after the last element of all keys. A worker sees only some keys, so in a shared batch it would also
    // set that flag for timers that precede the element of another key.
    if (time == kEndOfTime && !next_.steps.empty()) return false;
    const EventNanos watermark = input.kind == Input::Kind::kFlush ? kUntimed : time;
    add({.element = {.stamp = Stamp(Token(), watermark), .until = advances ? time : kUntimed}});
    return true;
  }

  // Admits waiting inputs until one must wait further. A barrier, a probe or the end is passed on when no step is left.
  void admit_waiting() {
    while (!inputs_.empty()) {
      const bool passes = inputs_.front().kind == Input::Kind::kOtherMark && !has_steps();
      if (!passes && !admit(inputs_.front())) return;
      Input first = std::move(inputs_.front());
      inputs_.pop_front();
      if (passes) inlet_.Upstreams::mark_now(first.mark, first.held);
    }
  }

  // Makes the next batch the present one. Returns false if it has no steps.
  bool turn_batch() {
    if (!present_.steps.empty()) fit_size();
    steps_of_earlier_batches_ += present_.done_steps;
    present_.done_steps = present_.done_bytes = element_ = 0;
    present_.steps.clear();
    present_.steps.reserve(most_steps_ + 1);
    present_.keys.clear();
    present_.elements_left.clear();
    present_.elements.clear();
    present_.until = kUntimed;
    // The old batch is empty now. Fill the next one before the swap, and then begin to fill the emptied one.
    drops_calls_ = false;
    admit_waiting();
    std::swap(present_, next_);
    present_.keys.resize(present_.elements_left.size());
    typed_.turn_batch();
    began_ = std::chrono::steady_clock::now();
    admit_waiting();
    return !present_.steps.empty();
  }

  // Sets the size of later batches from the speed of the finished one, so that each takes about kTimeOfStepBatch. The
  // time excludes the overhead of the rounds, which end_batch() returns when it resets tasks_ for the next batch.
  void fit_size() {
    const Duration time = std::max(std::chrono::steady_clock::now() - began_ - tasks_.end_batch(), Duration(1));
    const std::size_t steps = present_.steps.size();
    const auto fitting = static_cast<std::size_t>(kTimeOfStepBatch / time * static_cast<double>(steps));
    most_steps_ = std::min(fitting, std::max(most_steps_, kMostGrowthOfStepBatch * element_));
    most_steps_ = std::min(std::max(most_steps_, kLeastStepsPerThread * tasks_.threads()), kMostStepsInBatch);
  }

  // ---- the present batch

  void pump_later() {
    node_.loop()->post(node_.while_alive([this] { pump(); }));
  }

  // Takes steps until the node must wait, or until other handlers should get their turn. While the node is busy,
  // exactly one handler is going to call this function.
  void pump() {
    if (present_.done_steps == present_.steps.size() && !turn_batch()) {
      // The node is idle from here on, but drain() must still wait until on_idle() has returned.
      const std::optional<Flight> last = std::exchange(flight_, std::nullopt);
      return typed_.on_idle();
    }
    // File sinks downstream buffer the lines of these steps, and write them together.
    WriteBurst burst(node_.loop());
    bool continues = true;
    for (int turn = 0; continues && turn < kStepsInTurn && present_.done_steps < present_.steps.size(); ++turn) {
      is_in_step_ = true;
      continues = take_step();
      is_in_step_ = false;
      release_done_inputs();
    }
    if (std::exception_ptr error = burst.end()) node_.graph()->report(std::move(error));
    if (continues) pump_later();
  }

  // Loads the data of later steps into the CPU's cache: first a key's entry, and a few steps later what it points to.
  [[gnu::always_inline]] void prefetch_keys() const {
    constexpr std::size_t kAhead = 6;
    if (present_.done_steps + 2 * kAhead >= present_.steps.size()) return;
    if (const KeyNumber far = present_.steps[present_.done_steps + 2 * kAhead].element.key; far != kNoKeyNumber)
      __builtin_prefetch(&present_.keys[far].effect_log);
    if (const KeyNumber near = present_.steps[present_.done_steps + kAhead].element.key; near != kNoKeyNumber) {
      __builtin_prefetch(present_.keys[near].effect_log.data());
      __builtin_prefetch(present_.keys[near].slot);
    }
  }

  // Takes the next step, or fires one timer before it. Like the functions that it calls, it returns false if the node
  // must wait for a round or a delivery.
  bool take_step() {
    prefetch_keys();
    drops_calls_ = drops_calls_ || typed_.is_unneeded();
    StepBatch::Step& step = present_.steps[present_.done_steps];
    const EventNanos until = step.element.until;
    // A due timer fires first, and the step stays the next one.
    if (timers_ != nullptr && timers_->size() > 0 && timers_->all().front().time <= until) {
      const KeyNumber key = drops_calls_ ? kNoKeyNumber : typed_.key_of_timer(*timers_->all().front().own);
      if (!drops_calls_ && tasks_.needs_round(key)) return wait_for_round(key);
      return deliver_call(key, {}, [&](Delivery& delivery) { typed_.run_timer(until, delivery); });
    }
    if (step.has_element) return take_element(step);
    ++present_.done_steps;
    // A step without an element passes its watermark on, if it has one.
    const Mark watermark = Mark::watermark(step.element.stamp.time);
    return watermark.time == kUntimed || deliver_call(kNoKeyNumber, {}, [&](Delivery& delivery) {
             outlet_.downstreams().pass(watermark, delivery, outlet_);
           });
  }

  // Takes the step of an element. It waits for a round, or drops the element after an early end, or skips a call
  // without effects, or lets the node replay the call. Clearing the stamp releases the element's token.
  bool take_element(StepBatch::Step& step) {
    RoundElement& element = step.element;
    if (element.key != kNoKeyNumber && !drops_calls_) {
      // An element that max_keys refuses reaches no function, so it needs no round.
      if (tasks_.needs_round(element.key) && typed_.has_room(element)) return wait_for_round(element.key);
      --present_.elements_left[element.key];
    }
    ++present_.done_steps;
    present_.done_bytes += step.bytes;
    const std::size_t index = element_++;
    if (drops_calls_ && (element.key != kNoKeyNumber || element.error)) {
      note_dropped(node_);
      if (typed_.has_stopped_source()) element.stamp.token.mark_not_done();
      element.stamp = {};
      return true;
    }
    if (element.key != kNoKeyNumber && tasks_.skip_silent_call(element.key)) {
      element.stamp = {};
      return true;
    }
    return deliver_call(element.key, std::move(element.stamp), [&](Delivery& delivery) {
      try {
        if (element.error) std::rethrow_exception(element.error);
        typed_.run_element(index, element, delivery);
      } catch (...) {
        node_.give_up(std::current_exception(), typed_.failed_element(index), delivery);
      }
    });
  }

  bool wait_for_round(KeyNumber key) {
    tasks_.begin_round(key, [this] { pump(); });
    return false;
  }

  // Calls `run` with a new delivery, in which the node replays the next call of the key. Returns false if a node
  // downstream holds that delivery. Then pump() continues when it is released.
  template <class Run>
  bool deliver_call(KeyNumber key, Stamp stamp, const Run& run) {
    const auto push = [&](Delivery& delivery) {
      const OutcomeDelivery scope(delivery);
      tasks_.begin_call(key);
      run(delivery);
      tasks_.end_call();
    };
    return deliver(node_, std::move(stamp), push, [this] { pump(); });
  }

  KeyedRounds& typed_;
  Upstreams& inlet_;
  NodeBase& node_;
  OutletBase& outlet_;
  const KeyTimers* const timers_;
  const Shared<SequenceTracker> sequence_;
  std::optional<Flight> flight_;
  std::deque<Input> inputs_;
  // This pairs the reservation of each admitted input with the value of added_steps_ after its last step.
  std::deque<std::pair<std::uint64_t, Reservation>> admitted_;
  std::uint64_t added_steps_ = 0;
  std::uint64_t steps_of_earlier_batches_ = 0;
  StepBatch next_;
  StepBatch present_;
  RoundTasks tasks_;
  std::size_t most_steps_;
  // This is the index of the next element among the elements of the present batch.
  std::size_t element_ = 0;
  TimePoint began_;
  bool is_in_step_ = false;
  bool drops_calls_ = false;  // After an early end, the node drops the remaining calls of the present batch.
};

KeyedRounds::KeyedRounds(const Bases& self, const KeyTimers* timers, const Client& client, const StageSpec& stage,
                         const KeyedProcessOptions& options)
    : queue_(new Queue(*this, self, timers, client, stage, options)) {}
KeyedRounds::~KeyedRounds() = default;

void KeyedRounds::enter(Duration clock, Delivery& delivery) {
  queue_->enter({.kind = Queue::Input::Kind::kElement, .stamp = delivery.stamp(), .clock = clock}, delivery);
}

void KeyedRounds::enter(Mark mark, Delivery& delivery) {
  if (mark.is_end()) enter_flush(delivery);
  queue_->enter({mark.is_watermark() ? Queue::Input::Kind::kWatermark : Queue::Input::Kind::kOtherMark, mark},
                delivery);
}

void KeyedRounds::enter_flush(Delivery& delivery) {
  queue_->enter({Queue::Input::Kind::kFlush, Mark::watermark(kEndOfTime)}, delivery);
}

void KeyedRounds::add_step(RoundElement element, const absl::FunctionRef<KeyNumber(std::string&)>* encode) {
  queue_->add_step(std::move(element), encode);
}

bool KeyedRounds::replay(absl::FunctionRef<void(const KeyEffect&)> apply) {
  return queue_->drops_calls() || queue_->tasks().replay(apply);
}

void KeyedRounds::cancel_work() { queue_->cancel_later(); }

bool KeyedRounds::is_busy() const { return queue_->is_busy(); }

NodeBase::Holdup KeyedRounds::holdup_of_rounds() const {
  if (!queue_->tasks().is_waiting()) return {};
  return {.why = "waits for results from the cluster", .from_outside = true};
}

}  // namespace penstock::detail
