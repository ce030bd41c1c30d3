// Sends the work of a distributed keyed_process() to the workers, and replays their answers in the client.
//
// The node's input waits in a *batch*, as a list of *steps*, each for an element or a watermark. In a *round*, workers
// call the user's functions for the keys of that batch in advance. They return an *effect log* for each key, with the
// results, timers and errors of its calls. The queue of KeyedRounds (penstock/detail/keyed_rounds.hpp) owns a
// RoundTasks. It begins a round whenever the next step has no effect log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/core/travel_cost.hpp"
#include "client/keyed/keyed_tasks.hpp"
#include "client/keyed/round_bytes.hpp"
#include "penstock/detail/keyed_rounds.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

// This limits the steps of a batch, and also the timers that one round looks at.
inline constexpr std::size_t kMostStepsInBatch = 32'768;

// A batch holds consecutive elements and watermarks of a keyed_process() as steps, in the order of their calls. The
// steps before `done_steps` are finished, and their encoded elements are the first `done_bytes` of `elements`.
struct StepBatch {
  // A step without an element fires the timers up to `element.until`. It then passes its time on as a watermark.
  struct Step {
    RoundElement element;
    bool has_element = false;
    std::size_t bytes = 0;  // The step has so many bytes in `elements`.
  };
  // This is the part of a round's result for one key that the node has not replayed yet.
  struct Key {
    // The node gets `state` after so many more calls. These calls belong to an earlier state, which was forgotten.
    std::uint32_t calls_before_state = 0;
    bool has_state = false;  // The node already has the last state of the effect log.
    // choose_keys() sets this flag while it runs, so that it lists each key once.
    bool is_chosen = false;
    bool runs_alone = false;  // The key's task has failed, so each further call gets a task of its own.
    RoundReader effect_log;
    const void* slot = nullptr;  // This address of the node's state serves only for prefetching.
    std::string_view state;
    CellPtr owner;             // This cell has the bytes of `effect_log` and `state`.
    std::exception_ptr error;  // The key's next call fails with this error. An outage fails all its calls.
  };

  Key& key(KeyNumber number) { return number < keys.size() ? keys[number] : (keys.resize(number + 1), keys.back()); }

  std::vector<Step> steps;
  std::vector<Key> keys;
  std::vector<std::uint32_t> elements_left;  // This counts the unfinished elements by the number of their key.
  std::string elements;
  std::size_t done_steps = 0;
  std::size_t done_bytes = 0;
  // This is the latest `until` of all steps. The timers up to this time are due in the batch.
  EventNanos until = kUntimed;
};

// Runs the rounds of one keyed_process() node. A round divides the keys of the present batch among tasks, and waits for
// all of them. Each key then has an effect log or an error, or it needs another round. At most one round runs at a
// time, and the node takes no step meanwhile. Use the class on the node's loop.
class RoundTasks {
 public:
  // `batch` must always hold the present batch. `timers` is null if the node has none.
  RoundTasks(KeyedRounds& typed, NodeBase& node, StepBatch& batch, const KeyTimers* timers, const Client& client,
             const StageSpec& stage, const KeyedProcessOptions& options);

  std::size_t threads() const { return tasks_.threads(); }
  bool is_waiting() const { return !round_.empty(); }
  // Returns whether the next call of the key must wait for a round.
  bool needs_round(KeyNumber number);
  // Begins a round for this key and others. Calls `then` on the loop when it is over.
  void begin_round(KeyNumber needed, absl::AnyInvocable<void()> then);
  void cancel_round() { tasks_.cancel(); }

  // Skips the next call of the key, and returns true, if that call has only changed the state, and the node already has
  // the last state of the log.
  bool skip_silent_call(KeyNumber number);
  // The node calls replay() between begin_call() and end_call(), unless it refuses the element.
  void begin_call(KeyNumber number) { calling_ = number; }
  void end_call();
  // Gives the effects of the next call to `apply`, and throws that call's error. Returns false if the key has no effect
  // log, so that the client must make the call itself.
  bool replay(absl::FunctionRef<void(const KeyEffect&)> apply);

  // Prepares for the next batch. Returns how much longer the finished batch has waited for its rounds than their
  // functions have run.
  Duration end_batch();

 private:
  struct Task {
    std::vector<KeyNumber> keys;
    std::string input;
    CellPtr cell;
  };

  std::vector<KeyNumber> choose_keys(KeyNumber needed);
  void write_round(std::span<const KeyNumber> keys);
  void write_key(KeyNumber number, std::string& out);
  void write_elements(std::size_t steps);
  void submit(Task& task);
  bool is_first(const Task& task) const { return &task == round_.data(); }
  void end_round();
  RoundCosts read_effect_logs(const Task& task);
  void fail(const Task& task, const std::exception_ptr& error);
  void keep_timers_in_limit();
  void drop_effect_log(StepBatch::Key& key);

  KeyedRounds& typed_;
  NodeBase& node_;
  StepBatch& batch_;
  const KeyTimers* const timers_;
  KeyedTasks tasks_;
  const Duration expire_after_;
  WorkerNamePtr last_worker_;  // This worker has run the first task of the last round.
  client::TravelCost travel_;

  // These members belong to the present round.
  std::vector<Task> round_;
  absl::AnyInvocable<void()> then_;
  TimePoint began_;
  std::string key_bytes_;
  std::string state_bytes_;

  // These members belong to the present batch.
  KeyNumber calling_ = kNoKeyNumber;
  std::size_t effect_logs_ = 0;  // So many keys have an effect log.
  std::size_t more_timers_ = 0;  // The effect logs add at most so many timers.
  bool runs_here_ = false;       // The client makes the calls itself, because the node may reach max_timers.
  // A task or a replay has failed, so keys may have errors or run alone, which choose_keys() must not forget.
  bool has_failed_ = false;
  // The rounds have taken this much longer than the functions of their slowest tasks.
  Duration overhead_{};
};

}  // namespace penstock::detail
