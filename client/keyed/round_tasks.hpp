// Gets the scripts for a batch of keyed_process() from the workers, and replays them: see penstock/detail/keyed_rounds.hpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/core/travel_cost.hpp"
#include "client/keyed/round_bytes.hpp"
#include "penstock/detail/keyed_rounds.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

// Also limits the timers that one round looks at.
inline constexpr std::size_t kMostStepsInBatch = 32'768;

struct StepBatch {
  struct Step {
    RoundElement element;  // a step without an element has only `until`, and the watermark to pass on as its time
    bool has_element = false;
    std::size_t bytes = 0;  // in `elements`
  };
  struct Key {
    std::uint32_t calls_before_state = 0;
    bool has_state = false;  // the node has the last state of the script
    bool is_chosen = false;
    bool runs_alone = false;  // its task has failed, so each further call gets its own
    RoundReader script;
    const void* slot = nullptr;  // only to prefetch it
    std::string_view state;
    CellPtr owner;             // of these two
    std::exception_ptr error;  // of its next call; an outage is that of all its calls
  };

  Key& key(KeyNumber number) { return number < keys.size() ? keys[number] : (keys.resize(number + 1), keys.back()); }

  std::vector<Step> steps;
  std::vector<Key> keys;
  std::vector<std::uint32_t> elements_left;  // of each key that had any
  std::string elements;
  std::size_t done_steps = 0;
  std::size_t done_bytes = 0;
  EventNanos until = kUntimed;
};

// Use it on the node's loop.
class RoundTasks {
 public:
  // `batch` is the present one.
  RoundTasks(KeyedRounds& typed, NodeBase& node, StepBatch& batch, const KeyTimers* timers, const Client& client,
             const StageSpec& stage, const KeyedProcessOptions& options);
  ~RoundTasks();
  RoundTasks(const RoundTasks&) = delete;
  RoundTasks& operator=(const RoundTasks&) = delete;

  std::size_t threads() const;
  bool is_waiting() const { return !tasks_.empty(); }
  bool needs_round(KeyNumber number);
  // Begins a round for this key and others. Calls `then` on the loop when it is over.
  void begin_round(KeyNumber needed, absl::AnyInvocable<void()> then);
  void cancel_round();

  // Skips the next call of the key, and returns true, if the node would not notice it.
  bool skip_silent_call(KeyNumber number);
  // The node calls replay() between these two, unless it refuses the element.
  void begin_call(KeyNumber number) { calling_ = number; }
  void end_call();
  bool replay(absl::FunctionRef<void(const KeyEffect&)> apply);

  // Returns how much longer the batch has waited for its rounds than their functions have run.
  Duration end_batch();

 private:
  struct Task {
    std::vector<KeyNumber> keys;
    std::string input;
    CellPtr cell;
  };

  std::vector<KeyNumber> choose_keys(KeyNumber needed);
  void submit(std::span<const KeyNumber> keys);
  void write_key(KeyNumber number, std::string& out);
  void write_elements(std::size_t steps);
  void end_round();
  RoundCosts read_scripts(const Task& task);
  void fail(const Task& task, const std::exception_ptr& error);
  void keep_timers_in_limit();
  void drop_script(StepBatch::Key& key);

  KeyedRounds& typed_;
  NodeBase& node_;
  StepBatch& batch_;
  const KeyTimers* const timers_;
  const PortPtr port_;
  PlanPtr plan_;
  const Duration expire_after_;

  // Of the round:
  std::vector<Task> tasks_;
  std::size_t unsettled_ = 0;
  absl::AnyInvocable<void()> then_;
  TimePoint began_;
  std::string key_bytes_;
  std::string state_bytes_;

  // Of the batch:
  KeyNumber calling_ = kNoKeyNumber;
  std::size_t scripts_ = 0;
  std::size_t more_timers_ = 0;
  bool runs_here_ = false;
  bool has_failed_ = false;
  Duration overhead_{};

  std::int64_t nanos_per_call_;
  client::TravelCost travel_;
};

}  // namespace penstock::detail
