// Gives a node with several inputs its elements and marks in the order of a local graph. It is a reorder buffer on the
// edges that lead to the node, so the node itself has no code for it.
//
// An element passes when no queue upstream has an earlier sequence number (sequence_tracker.hpp). Empty queues have
// none, so an idle input delays nothing. Otherwise the element waits here, and its emit() returns, so that further
// tasks can start.
//
// Most elements of a large input come in long stretches from one queue. If that queue has the earliest number, and no
// other sequencer follows, its input *leads*: the elements pass without a number or a lock until a tracker changes.
//
// These rules bound the memory, and cannot cause a deadlock:
// - If too many elements of an input wait, the sender waits too. Its next elements are later than all that wait here.
//   So the earliest element of the graph never depends on a later one.
// - zip() makes an element wait for a partner, which may be a later element. That wait must not block a queue, whose
//   numbers would keep the partner out. So it pauses the first queue that the element has entered instead. That makes
//   the emit() wait which a local graph would block.
// - Watermarks take no slots, and some queues do not wait for them. If too many wait here, they pause the first queues
//   too.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "penstock/detail/graph/node.hpp"
#include "runtime/graph/edge.hpp"
#include "runtime/graph/sequence/sequence_tracker.hpp"
#include "runtime/graph/topology/walk.hpp"

namespace penstock::detail {

// The reorder buffer of one node. It keeps a queue and a tracker for each edge, and passes one element or mark at a
// time, always the one with the earliest number. Use it on the node's loop, unless a function says otherwise.
class Sequencer {
 public:
  using Action = absl::AnyInvocable<void(Delivery&)>;

  // Describes an edge that leads to the node.
  struct InputPlan {
    GraphEdge edge;
    UpstreamQueues upstream;
    bool orders_watermarks = false;  // false for an edge of dead letters, whose watermarks need no turn
    bool is_in_cycle = false;        // the node's own output can come back along this edge
    bool has_own_queue = false;      // the last queue before it feeds no other input
  };

  explicit Sequencer(NodeBase& node);
  ~Sequencer();
  Sequencer(const Sequencer&) = delete;
  Sequencer& operator=(const Sequencer&) = delete;

  // ---- These functions are thread-safe.

  // Returns the tracker of the elements that wait at this edge. The first call creates it.
  Shared<SequenceTracker> tracker_of(const GraphEdge& edge) PENSTOCK_REQUIRES(shape_mutex());
  bool has_ended(const GraphEdge& edge) PENSTOCK_REQUIRES(shape_mutex());
  // Replaces the inputs. A sequencer that is not needed lets everything pass at once. `is_last` says that no
  // other sequencer follows.
  void plan(std::vector<InputPlan> inputs, bool is_needed, bool is_last) PENSTOCK_REQUIRES(shape_mutex());
  bool is_needed() const { return is_needed_.load(std::memory_order_relaxed); }
  // Whether the end of the stream `from` waits here.
  bool delays_end(const NodeBase& from, const Upstreams& inlet) const;
  // Takes back the end that waits at an edge which is being removed. Returns false if no end waits there.
  bool withdraw_end(const NodeBase& from, const Upstreams& inlet);
  // Returns the number of elements that wait here, without dead letters.
  std::size_t waiting_elements() const { return waiting_elements_.load(std::memory_order_relaxed); }

  // ---- These functions take the elements and marks that come along an edge.

  // Calls now(sender) if the element or watermark needs no number, and otherwise returns false. sequencer_input.hpp
  // defines this function.
  template <class Now>
  bool pass_at_once(const NodeBase& from, const Upstreams& inlet, const Now& now, bool is_mark, Delivery& sender);
  void take_element(NodeBase& from, Upstreams& inlet, const ElementOnEdge& element, Delivery& delivery);
  void take_mark(NodeBase& from, Upstreams& inlet, Mark mark, bool has_dead_letters, Delivery& delivery);
  // Calls the action in the turn that an element would have now.
  void take_action(NodeBase& from, Upstreams& inlet, Action action, Delivery& delivery);
  // Calls the action when everything that waits now has passed. The delivery waits for it.
  void after_waiting(Action action, Delivery& delivery);

 private:
  class Pause;
  struct Unpaired;
  struct Entry;
  struct Input;
  struct PendingAction;
  using InputPtr = std::shared_ptr<Input>;
  using Pass = absl::FunctionRef<void(Delivery&)>;
  // The input that leads while SequenceTracker::version() has this value.
  struct Lead {
    InputPtr input;
    std::uint64_t version = 0;
  };

  InputPtr find(const NodeBase& from, const Upstreams& inlet) const PENSTOCK_REQUIRES(sequence_mutex());
  // Returns the input of the edge, and creates it if there is none.
  InputPtr need_input(const GraphEdge& edge) PENSTOCK_REQUIRES(sequence_mutex());
  // Whether everything may pass at once, without a number.
  bool is_idle() const { return !is_needed() && waiting_ == 0; }

  // Whether an entry that comes along this edge now may pass without a number. If so, `lead_` has its input.
  bool leads(const NodeBase& from, const Upstreams& inlet);
  bool find_lead(const NodeBase& from, const Upstreams& inlet);
  [[gnu::noinline]] void take_mark_in_turn(NodeBase& from, Upstreams& inlet, Mark mark, bool has_dead_letters,
                                           Delivery& delivery);
  void take(NodeBase& from, Upstreams& inlet, Entry entry, Pass now, absl::FunctionRef<Action()> later,
            Delivery& sender);
  // Passes all entries whose turn has come. An *entry* is an element, a mark or an action.
  void pump();
  InputPtr next_input();
  void pass_first(const InputPtr& input);
  void deliver(const InputPtr& input, Stamp stamp, Delivery* sender, Pass pass);
  void note_end(const NodeBase& from, const Upstreams& inlet);

  // Returns how many elements of the input may wait before their sender must wait too.
  std::size_t limit_of(const Input& input) const;
  // Makes the sender of an entry wait if the input has too many entries, or is paused.
  void hold_back(Input& input, bool is_mark, Delivery& sender) const;
  // Lets the senders and the paused queues of the input continue if it has enough room again.
  void regulate(Input& input) const;
  void count_unpaired(Input& input, std::uint16_t first_queue, bool is_new);
  void refuse_later();

  NodeBase& node_;
  // Whether the node may make the emit() of an element wait for a partner, as zip() does. That needs several inlets. A
  // join in event time pauses its sources instead.
  const bool awaits_partners_;
  const std::shared_ptr<SequenceWaiter> waiter_;
  std::atomic<bool> is_needed_{false};
  std::atomic<bool> may_lead_{false};
  std::atomic<std::size_t> waiting_{0};  // the elements and marks that wait
  std::atomic<std::size_t> waiting_elements_{0};
  std::vector<InputPtr> inputs_ PENSTOCK_GUARDED_BY(sequence_mutex());
  // The trackers of the inputs, and of all queues before them.
  SequenceTrackers trackers_ PENSTOCK_GUARDED_BY(sequence_mutex());
  std::vector<PendingAction> pending_actions_;
  Lead lead_;
  bool owes_pump_ = false;      // pump() was called while an entry was being passed
  std::uint64_t arrivals_ = 0;  // counts the entries that have had to wait
  bool is_passing_ = false;     // an entry is being passed to the node, so one that comes meanwhile must wait
  Loop::Timer refusal_;         // the timer of refuse_later(), which looks for a deadlock
  Flight flight_;               // keeps drain() waiting while anything waits here
};

}  // namespace penstock::detail
