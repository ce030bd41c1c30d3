// Lets workers run the functions of keyed_process() for many keys at once, with the same results in the same order as
// the local node. The nodes in keyed_nodes.hpp inherit from KeyedRounds, and add the code that needs types.
//
// Elements and watermarks queue up as the *steps* of a *batch*, in the order of their calls. In a *round*, workers make
// the calls of each key in advance. They return the key's last state and its *effect log*, with the results, timers and
// errors of each call. The local node then takes the steps one by one, and replays the effect logs instead of calling
// the functions. So that node alone decides about order, limits and errors. A call that is in no log begins another
// round.
//
// For example, the elements a1, b1 and a2 have the keys a and b. One worker calls the function for a1 and a2, and
// another one for b1. The node then replays a1, b1 and a2.
//
// Barriers, probes and the end wait until all earlier steps are done, and later elements wait for them.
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

// Each batch numbers its keys from 0.
using KeyNumber = std::uint32_t;
inline constexpr KeyNumber kNoKeyNumber = UINT32_MAX;

// An effect is one thing that a call has done on a worker, and that the local node repeats.
struct KeyEffect {
  // kState sets the key's state, and kResult emits a result. Both have their value in `bytes`. kTimer sets a timer for
  // `time`, kCancel cancels the key's timers, and kForget drops the key. kReturn or kThrow ends a call.
  enum class Kind : std::uint8_t { kState, kResult, kTimer, kCancel, kForget, kReturn, kThrow };

  Kind kind;
  std::string_view bytes = {};
  EventNanos time = 0;
};

// Describes the element of a step: when and for which key its call is made. The node stores the value itself.
struct RoundElement {
  Stamp stamp;
  // The timers up to this time fire before the call. In a node without timers, this is the time of the element's
  // arrival, which decides whether its key has expired.
  EventNanos until = kUntimed;
  KeyNumber key = kNoKeyNumber;  // An element that no function gets has no key.
  std::exception_ptr error = {};
};

// A round needs these facts about a key besides its encoded state. A key without a state has the defaults.
struct KeyFacts {
  const void* state = nullptr;  // This address serves only for prefetching.
  const TimerKeeper::Own* timers = nullptr;
  // The key had its last call at this time. The option expire_after needs it.
  Duration used{};
};

// This base of a keyed_process() node queues its input, runs the rounds, and tells the node when to take each step. The
// node implements the virtual functions, which need the types. There are always two batches: the next one takes new
// input, while the node takes the steps of the present one. Use the class on the node's loop.
class KeyedRounds : public Cancellable {
 public:
  KeyedRounds(const KeyedRounds&) = delete;
  KeyedRounds& operator=(const KeyedRounds&) = delete;

  // Gives the effects of the present call to `apply`, and throws its error. Returns false if the client must make the
  // call itself.
  bool replay(absl::FunctionRef<void(const KeyEffect&)> apply);

 protected:
  // The other base classes of the node that inherits from this class.
  struct Bases {
    NodeBase& node;
    Upstreams& inlet;
    OutletBase& outlet;
  };

  // `timers` is null if the node handles its elements in the order of arrival.
  KeyedRounds(const Bases& self, const KeyTimers* timers, const Client& client, const StageSpec& stage,
              const KeyedProcessOptions& options);
  virtual ~KeyedRounds();

  // Queues an element. The node must store its value first, for admit().
  void enter(Duration clock, Delivery& delivery);
  void enter(Mark mark, Delivery& delivery);
  // Queues a step that fires all remaining timers, without passing a watermark on.
  void enter_flush(Delivery& delivery);
  // Adds a step to the next batch. `encode` appends the element and returns the number of its key. It is null if no
  // function gets the element.
  void add_step(RoundElement element, const absl::FunctionRef<KeyNumber(std::string&)>* encode);
  bool is_busy() const;
  NodeBase::Holdup holdup_of_rounds() const;

 private:
  friend class RoundTasks;
  class Queue;

  void cancel_work() final;

  // ---- for the next batch
  // Takes the oldest element that has entered. It adds a step for it, or keeps it until release().
  virtual void admit(Stamp stamp, Duration clock) = 0;
  // Shows the node a watermark. Returns whether the node's watermark has advanced.
  virtual bool advance(EventNanos /*watermark*/) { return false; }
  // Adds the step of the first element that has waited for this watermark. Returns false if there is none.
  virtual bool release(EventNanos /*watermark*/) { return false; }
  // Replaces the present batch with the next one.
  virtual void turn_batch() = 0;

  // ---- for the present batch
  virtual KeyNumber key_of_timer(const TimerKeeper::Own& /*timers*/) { return kNoKeyNumber; }
  // Clears the numbers of the keys, so that they begin at 0 again.
  virtual void forget_key_numbers() = 0;
  // Appends the encodings of a key and its state. It appends nothing if the key has no state.
  virtual KeyFacts encode_key(KeyNumber number, std::string& key, std::string& state) = 0;
  // Returns whether max_keys lets the element reach the function.
  virtual bool has_room(const RoundElement& element) = 0;
  // Gives the local node the element with this index in the batch.
  virtual void run_element(std::size_t index, const RoundElement& element, Delivery& delivery) = 0;
  // Returns that element for the error policy, or an empty value if its type does not allow that.
  virtual std::any failed_element(std::size_t index) = 0;
  // Fires the first timer that is due up to `until`.
  virtual void run_timer(EventNanos /*until*/, Delivery& /*delivery*/) {}
  // The queue calls it when no step is left.
  virtual void on_idle() {}

  const Owned<Queue> queue_;
};

}  // namespace penstock::detail
