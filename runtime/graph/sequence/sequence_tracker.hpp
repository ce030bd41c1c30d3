// Lets a join get its elements in the order of a local graph, although some of them wait for workers. Each queue has a
// *tracker*, which gives its elements *sequence numbers*. These say when a local graph would have passed the elements
// on. A Sequencer (sequencer.hpp) before the join then passes elements in the order of their numbers.
//
// A local graph takes each element through all of its branches, depth first, before the next one. So its calls form a
// tree, and a sequence number is a path in that tree. An element that enters a queue gets the next number below that of
// the element from which it was made:
//
//   emit(x) --> scatter 7 --+--> map(slow) --> queue 7.0 --+
//                           +----------------> queue 7.1 --+--> join: takes 7.0.0 before 7.1.0, and both before 8.0.0
//
// Elements do not carry their numbers. Each queue passes its elements on in order, and keeps the number of an element
// until it has been pushed. So the parent of a new number is the earliest number in the nearest queue upstream that has
// any. That rule also serves an element that a timer emits: it comes before all that is still upstream, so it never
// waits for its own queue.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "penstock/detail/check.hpp"
#include "penstock/detail/export.hpp"
#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/shared.hpp"

namespace penstock::detail {

class NodeBase;
class Reservation;
class SequenceTracker;

// Protects all trackers, so that a sequencer sees them at one moment. No other lock may be taken while it is held.
Mutex& sequence_mutex();

// Sequence numbers are compared part by part, like words in a dictionary. The last part counts the *children* of the
// element so far: the elements that were made from it and have entered a later queue. So the first child of 7.0 gets
// 7.0.0, and its parent becomes 7.1.
using SequenceNumber = absl::InlinedVector<std::uint64_t, 6>;
using SequenceTrackers = std::vector<Shared<SequenceTracker>>;

// The queues from which elements can come to some point of a graph.
struct UpstreamQueues {
  SequenceTrackers all;
  SequenceTrackers nearest;  // the last queue, or the inputs of the last sequencer
};

// Lets a tracker tell a sequencer that the element for which it has waited has moved on.
struct SequenceWaiter {
  std::function<void()> wake;                                   // runs on any thread, without the lock
  bool is_woken PENSTOCK_GUARDED_BY(sequence_mutex()) = false;  // stays set until the sequencer has looked again
};

// Has the sequence numbers of the elements and marks in one queue. It does nothing unless a sequencer downstream needs
// them. Thread-safe. Each number is held by a Reservation, and the earliest one tells a sequencer how far the queue is.
class SequenceTracker : public Counted {
 public:
  // Says what the sequencers downstream put in order.
  enum class Use : std::uint8_t {
    kNothing,
    kDeadLetters,  // only dead letters; watermarks need no numbers, so they may merge and travel within runs
    kResults,
  };

  // Returns the tracker with the earliest number, or null if all are empty.
  static SequenceTracker* earliest_of(const SequenceTrackers& trackers) PENSTOCK_REQUIRES(sequence_mutex());

  // Counts the changes of all trackers. While it stays the same, an answer that was found with the lock still holds.
  static std::uint64_t version() { return changes.load(std::memory_order_relaxed); }

  bool is_used() const { return use_.load(std::memory_order_relaxed) != Use::kNothing; }
  bool orders_watermarks() const { return use_.load(std::memory_order_relaxed) == Use::kResults; }
  // Sets the results of the planner (sequence_plan.hpp): the use of the numbers, and the queues before this one.
  void plan(Use use, UpstreamQueues upstream) PENSTOCK_REQUIRES(sequence_mutex());
  const SequenceTrackers& upstream() const PENSTOCK_REQUIRES(sequence_mutex()) { return upstream_.all; }

  // Returns the tracker whose earliest number would be the parent of a new one, or null.
  SequenceTracker* find_parent() const PENSTOCK_REQUIRES(sequence_mutex());
  // Gives numbers to so many elements or marks that enter the queue. The result is empty if the tracker is not used.
  Reservation reserve(std::size_t count);
  // Gives numbers like reserve(), but needs the lock, and also works if the tracker is not used.
  Reservation reserve_locked(std::size_t count) PENSTOCK_REQUIRES(sequence_mutex());
  // Whether the tracker has so many numbers that watermarks, which take no slot of an in-flight limit, must make their
  // emit() wait.
  bool is_crowded() const;

  // Returns a label that tells the trackers of a graph apart. A few may have the same one.
  std::uint16_t label() const { return label_; }
  // The label of the first queue that the earliest element, or the one from which it was made, has entered.
  std::uint16_t label_of_first_queue() const PENSTOCK_REQUIRES(sequence_mutex()) {
    return static_cast<std::uint16_t>(numbers_.front().front());
  }

  // Wakes the waiter once, when the earliest number has been released.
  void notify_later(const std::shared_ptr<SequenceWaiter>& waiter) PENSTOCK_REQUIRES(sequence_mutex());

  // Returns the in-flight limit of the queue if it is the gate of a scatter(), and otherwise 0.
  std::size_t capacity() const { return capacity_.load(std::memory_order_relaxed); }
  void set_capacity(std::size_t elements) { capacity_.store(elements, std::memory_order_relaxed); }

  // A tracker without upstream ones can be paused. Elements still enter, but hold_if_paused() makes their emit() wait.
  void pause() { ++pauses_; }
  void resume();
  void hold_if_paused(Delivery& delivery) {
    if (pauses_.load(std::memory_order_relaxed) > 0) hold(delivery);
  }

 private:
  friend class Reservation;
  friend class RunScope;

  SequenceNumber& at(std::uint64_t index) PENSTOCK_REQUIRES(sequence_mutex()) { return numbers_[index - first_]; }
  static void note_change() PENSTOCK_REQUIRES(sequence_mutex()) {
    changes.store(version() + 1, std::memory_order_relaxed);
  }
  // Appends the next child of `parent`, which is a number in the tracker `owner`.
  void add_child_of(const SequenceTracker* owner, SequenceNumber& parent) PENSTOCK_REQUIRES(sequence_mutex());
  void release(std::uint64_t first, std::uint64_t end);
  // Returns the waiters that the caller must wake after it has released the lock.
  std::vector<std::shared_ptr<SequenceWaiter>> take_waiters() PENSTOCK_REQUIRES(sequence_mutex());
  void hold(Delivery& delivery);

  PENSTOCK_EXPORT static constinit std::atomic<std::uint64_t> changes;
  static inline std::atomic<std::uint16_t> last_label{0};
  const std::uint16_t label_ = ++last_label;
  std::atomic<Use> use_{Use::kNothing};
  std::atomic<std::size_t> capacity_{0};
  // The calls of pause() that have had no resume() yet.
  std::atomic<std::size_t> pauses_{0};
  UpstreamQueues upstream_ PENSTOCK_GUARDED_BY(sequence_mutex());
  // The numbers increase. A released number is empty, and stays until those before it are released too.
  std::deque<SequenceNumber> numbers_ PENSTOCK_GUARDED_BY(sequence_mutex());
  std::uint64_t first_ PENSTOCK_GUARDED_BY(sequence_mutex()) = 0;  // the index of the first number
  std::vector<std::shared_ptr<SequenceWaiter>> waiters_ PENSTOCK_GUARDED_BY(sequence_mutex());
  // The emits that wait for the end of the pause.
  std::vector<Delivery> paused_ PENSTOCK_GUARDED_BY(sequence_mutex());
};

// Owns the numbers of consecutive elements of a queue. Joins downstream take nothing later while it exists. So destroy
// it after its elements were pushed or dropped, and before the queue pushes the next ones.
class Reservation {
 public:
  Reservation() = default;
  Reservation(Reservation&& other) noexcept = default;
  Reservation& operator=(Reservation&& other) noexcept {
    const Reservation replaced = std::move(*this);
    tracker_ = std::move(other.tracker_);
    first_ = other.first_;
    end_ = other.end_;
    return *this;
  }
  Reservation(const Reservation&) = delete;
  Reservation& operator=(const Reservation&) = delete;
  ~Reservation() {
    if (tracker_) tracker_->release(first_, end_);
  }

  explicit operator bool() const { return static_cast<bool>(tracker_); }

  // Moves the numbers of the first elements into a reservation of their own.
  Reservation take(std::size_t count) {
    if (!tracker_ || count >= end_ - first_) return std::move(*this);
    first_ += count;
    return {tracker_, first_ - count, first_};
  }
  // These functions let a single number serve many elements. subdivide() turns 7.0 into 7.0.0. advance() then releases
  // that number with its children, and takes the next one: 7.0.3 becomes 7.1.0.
  void subdivide();
  void advance();
  // Adds the next reservation of the same tracker.
  void append(Reservation later) {
    if (!later) return;
    PENSTOCK_CHECK(!tracker_ || later.first_ == end_);
    if (!tracker_) first_ = later.first_;
    tracker_ = std::move(later.tracker_);
    end_ = later.end_;
  }

 private:
  friend class SequenceTracker;
  friend class RunScope;

  Reservation(Shared<SequenceTracker> tracker, std::uint64_t first, std::uint64_t end)
      : tracker_(std::move(tracker)), first_(first), end_(end) {}

  Shared<SequenceTracker> tracker_;
  std::uint64_t first_ = 0;
  std::uint64_t end_ = 0;
};

inline Reservation SequenceTracker::reserve(std::size_t count) {
  if (!is_used()) return {};
  const MutexLock lock(sequence_mutex());
  return reserve_locked(count);
}

// Exists while this thread pushes a run: consecutive elements that travel together. The whole run takes one branch, and
// then the next one. The scope still numbers the elements as in a local graph, where each element takes all branches
// before the next element starts.
class RunScope {
 public:
  // Without a reservation, the elements were made of the one that is being pushed, as in flatten().
  explicit RunScope(std::size_t elements, Reservation reservation = {});
  ~RunScope();
  RunScope(const RunScope&) = delete;
  RunScope& operator=(const RunScope&) = delete;

  // Returns the length of the run that this thread pushes, or 1.
  static std::size_t current_elements();

 private:
  friend class SequenceTracker;

  // Adds a number for each element of the run to the tracker of a queue that the run enters.
  void number_branch(SequenceTracker& branch) PENSTOCK_REQUIRES(sequence_mutex());

  RunScope* const outer_;
  const std::size_t elements_;
  const Reservation reservation_;
  // These members describe the common parent, for a run without numbers of its own.
  SequenceNumber parent_;
  Shared<SequenceTracker> parent_tracker_;
  std::uint64_t parent_index_ = 0;
  std::uint64_t branches_ = 0;  // the queues that the run has entered so far
};

// Exists while this thread passes the first element of a tracker to the branches of a fork: see branch_order.hpp.
class BranchScope {
 public:
  explicit BranchScope(SequenceTracker* tracker);
  ~BranchScope();
  BranchScope(const BranchScope&) = delete;
  BranchScope& operator=(const BranchScope&) = delete;

  // Returns null if this thread is in no fork.
  static SequenceTracker* current_tracker() { return current != nullptr ? current->tracker_ : nullptr; }
  // The children of the element get this rank. With 0, the next queue is a part of the fork, and gets the element's own
  // number.
  void set_rank(std::uint64_t rank) { rank_ = rank; }

 private:
  friend class SequenceTracker;

  // The innermost scope of this thread, or null.
  PENSTOCK_EXPORT static constinit thread_local BranchScope* current;

  BranchScope* const outer_;
  SequenceTracker* const tracker_;
  std::uint64_t rank_ = 0;
};

// Declares that the node has a queue which keeps the order of its elements, but takes time that a local graph does not.
// Call it in the node's constructor.
// If the queue does not keep that order, the result is null, and joins after the node do not wait for its elements.
Shared<SequenceTracker> track_sequence(NodeBase& node, bool keeps_order = true);

}  // namespace penstock::detail
