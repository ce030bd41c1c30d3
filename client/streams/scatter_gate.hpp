// Limits how many elements of a scatter() are in flight. While the limit is reached, emit() blocks.
//
// It also combines elements into runs. An element leaves at once if fewer runs are in flight than the cluster has
// threads for. Otherwise it joins the open run. That leaves when it is full, when fewer runs are in flight again, when a
// mark follows, or after proto_limits::kLongestHold. client/core/gate.hpp makes these decisions.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/core/in_flight.hpp"
#include "client/streams/pacer.hpp"
#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/mark.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/remote_element.hpp"
#include "runtime/graph/outcome_delivery.hpp"
#include "runtime/graph/sequence/sequence_tracker.hpp"

namespace penstock::detail {

struct GateLimits {
  std::size_t elements = 0;  // 0 adapts the limit to the cluster and the run time of tasks
  std::size_t bytes = std::size_t{256} << 20;
};

// Thread-safe. Elements pass one at a time, in order: on the emitting thread, or on a thread of the client if they
// had to wait.
class ScatterGate : public SlotOwner {
 public:
  using Push = std::function<void(RemoteElement&&, Delivery&)>;
  using Pass = std::function<void(Mark, Delivery&)>;
  using InCycle = std::function<bool()>;

  // `push` and `pass` refer to the node, which belongs to `graph`. in_cycle() returns whether elements can come back to
  // the node.
  static std::shared_ptr<ScatterGate> create(GateLimits limits, PortPtr port, Shared<Graph> graph, Push push, Pass pass,
                                             InCycle in_cycle,
                                             Shared<SequenceTracker> sequence = Shared(new SequenceTracker));

  // The usual case under load: copies a small element into the open run, if it has a slot and the run stays open after
  // it. Otherwise returns false, and the caller uses enter().
  virtual bool join_run(std::string_view bytes, Origin& origin, const Delivery& delivery) = 0;
  virtual void enter(Payload&& bytes, Origin&& origin, Delivery& delivery) = 0;
  virtual void enter(Mark mark, Delivery& delivery) = 0;
  // Results that workers have computed from a block of a file. They pass in order with the elements, but join no run.
  struct Results {
    std::size_t slots;
    std::size_t bytes;
    // Called under the gate's lock when they have their slots. Its ticket must call free_slots() for these, and leave().
    absl::AnyInvocable<RemoteElement()> element;
  };
  virtual void enter(Results results, Delivery& delivery) = 0;
  // Whether the elements are so quick and small that thousands of them may be one task.
  virtual bool suits_blocks() const = 0;
  // It passes when no element is left in the gate. Until then, each later element has it in its Origin.
  virtual void enter_watermark(EventNanos watermark) = 0;
  // Takes slots for results of elements that have entered before, even if the limit is reached. They share a ticket.
  virtual void admit(std::size_t elements) = 0;
  virtual void free_admitted(std::size_t elements) = 0;
  // Returns when all elements that have a slot have passed. Call it before the nodes after the gate change or end,
  // because that must affect only later elements.
  virtual void flush() = 0;
  // From now on, each element passes with the delivery of its emit(), for nodes that make the emit() wait.
  virtual void make_no_runs() = 0;
  // For a gather() whose results may overtake each other.
  virtual void keep_runs_short() = 0;
  // Sets a fixed limit instead of the adaptive one.
  virtual void set_max_in_flight(std::size_t elements) = 0;
  // Lowers the limit to what one worker can queue, for tasks that only one worker may run.
  virtual void fit_one_worker() = 0;
  // Raises the adaptive limit, so that every thread can get batches of this size.
  virtual void fit_batches(std::size_t size) = 0;
  // From now on, also limits the elements so that snapshots finish in time.
  virtual void keep_pace(std::shared_ptr<const PacedGraph> graph) = 0;
  // Empty before keep_pace().
  virtual std::optional<Pacer::Terms> pace() const = 0;
  virtual std::size_t in_flight() const = 0;
  // Whether an element waits for a slot.
  virtual bool holds_back() const = 0;
  virtual InFlightReport report() = 0;
  virtual client::InFlight limit() const = 0;
  virtual const std::shared_ptr<Loop>& loop() const = 0;
};

}  // namespace penstock::detail
