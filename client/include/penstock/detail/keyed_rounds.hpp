// Runs the functions of a local keyed_process() node on workers. This part does not depend on types.
//
// Elements and watermarks queue up as the steps of a batch, in the order of their calls. In a round, workers make the calls of each
// key in advance, and return its script: the results, timers and errors of each call, and the last state. The local node then takes
// the steps one by one, and replays the scripts instead of calling the functions. So that node alone decides about order, limits and
// errors. A call without a script begins another round.
//
// Cuts, probes and the end wait until all earlier steps are done, and later elements wait for them.
#pragma once

#include <any>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/time/key_timers.hpp"
#include "penstock/task.hpp"

namespace penstock {
class Client;
}

namespace penstock::detail {

// The keys of a batch have the numbers from 0.
using KeyNumber = std::uint32_t;
inline constexpr KeyNumber kNoKeyNumber = UINT32_MAX;

struct KeyEffect {
  enum class Kind : std::uint8_t { kState, kResult, kTimer, kCancel, kForget, kReturn, kThrow };

  Kind kind;
  std::string_view bytes = {};
  EventNanos time = 0;
};

struct RoundElement {
  Stamp stamp;
  EventNanos until = kUntimed;   // the timers up to this time fire first; without timers, the clock of KeyExpiry
  KeyNumber key = kNoKeyNumber;  // none if no function gets it
  std::exception_ptr error = {};
};

struct KeyFacts {
  const void* state = nullptr;  // only to prefetch it
  const TimerKeeper::Own* timers = nullptr;
  Duration used{};
};

// A base of the node. Use it on the node's loop.
class KeyedRounds : public Cancellable {
 public:
  KeyedRounds(const KeyedRounds&) = delete;
  KeyedRounds& operator=(const KeyedRounds&) = delete;

  // Gives the effects of the present call to `apply`, and throws its error. Returns false if the client must make the call itself.
  bool replay(absl::FunctionRef<void(const KeyEffect&)> apply);

 protected:
  struct Bases {
    NodeBase& node;
    Upstreams& inlet;
    OutletBase& outlet;
  };

  // `timers` is null for the order of arrival.
  KeyedRounds(const Bases& self, const KeyTimers* timers, const Client& client, const StageSpec& stage,
              const KeyedProcessOptions& options);
  virtual ~KeyedRounds();

  // Call it after storing an element for admit().
  void enter(Duration clock, Delivery& delivery);
  void enter(Mark mark, Delivery& delivery);
  void enter_flush(Delivery& delivery);
  // Adds a step to the next batch. `encode` is null unless a function gets the element. It also returns the key.
  void add_step(RoundElement element, const absl::FunctionRef<KeyNumber(std::string&)>* encode);
  bool is_busy() const;
  NodeBase::Holdup holdup_of_rounds() const;

 private:
  friend class RoundTasks;
  class Queue;

  void cancel_work() final;

  // ---- for the next batch
  // Takes the oldest element that has entered.
  virtual void admit(Stamp stamp, Duration clock) = 0;
  // Returns whether the watermark has advanced.
  virtual bool advance(EventNanos /*watermark*/) { return false; }
  // Adds the step of the first element that has waited for this watermark. Returns false if there is none.
  virtual bool release(EventNanos /*watermark*/) { return false; }
  // Replaces the present batch with the next one.
  virtual void turn_batch() = 0;

  // ---- for the present batch
  virtual KeyNumber key_of_timer(const TimerKeeper::Own& /*timers*/) { return kNoKeyNumber; }
  virtual void forget_key_numbers() = 0;
  // Appends nothing if the key has no state.
  virtual KeyFacts encode_key(KeyNumber number, std::string& key, std::string& state) = 0;
  // Whether max_keys lets the element reach the function.
  virtual bool has_room(const RoundElement& element) = 0;
  virtual void run_element(std::size_t index, const RoundElement& element, Delivery& delivery) = 0;
  virtual std::any failed_element(std::size_t index) = 0;
  virtual void run_timer(EventNanos /*until*/, Delivery& /*delivery*/) {}
  virtual void on_idle() {}

  const Owned<Queue> queue_;
};

}  // namespace penstock::detail
