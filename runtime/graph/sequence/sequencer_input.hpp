// The data that a Sequencer keeps for each edge that leads to its node, and the inline functions that use it for each
// element. Only sources of the layer graph include this file.
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "runtime/graph/sequence/sequencer.hpp"

namespace penstock::detail {

// The limits of the entries that wait at one input. If a queue feeds only this input, a small limit is enough, because
// further elements can stay in that queue. Any other sender also feeds the tasks for which the elements here wait. It
// needs a large limit, so that it can start many tasks.
inline constexpr std::size_t kMostWaitingAfterOwnQueue = 16;
inline constexpr std::size_t kMostWaitingOtherwise = 1024;
// If a watermark comes while more entries than this wait at its input, the queues at the start of the graph are paused.
inline constexpr std::size_t kMostWaitingWithWatermarks = 65'536;

// While it exists, emit() waits at the *first queues* before an input, which are those that have no queue before them.
// Destroy it without sequence_mutex().
class Sequencer::Pause {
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
struct Sequencer::Unpaired {
  std::size_t elements = 0;
  std::unique_ptr<Pause> pause;
};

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

// The size of a deque is slow to compute, and the comparison with the smallest limit spares the lock in limit_of().
// A sender in a cycle is not blocked.
[[gnu::always_inline]] inline void Sequencer::hold_back(Input& input, bool is_mark, Delivery& sender) const {
  const std::size_t stored = (input.entries.empty() ? 0 : input.entries.size()) + input.unfinished;
  if (stored > kMostWaitingAfterOwnQueue && !input.is_in_cycle && stored > limit_of(input)) [[unlikely]]
    input.blocked.push_back(sender.hold());
  if (!is_mark) input.tracker->hold_if_paused(sender);
}

// In a fork, the rank of the branch decides the turn, so no input leads.
[[gnu::always_inline]] inline bool Sequencer::leads(const NodeBase& from, const Upstreams& inlet) {
  if (is_passing_ || !may_lead_.load(std::memory_order_relaxed) || BranchScope::current_tracker() != nullptr)
    return false;
  const Input* const last = lead_.input.get();
  const bool is_same = last != nullptr && last->inlet == &inlet && last->from == from.life()->id();
  return (is_same && lead_.version == SequenceTracker::version()) || find_lead(from, inlet);
}

template <class Now>
[[gnu::always_inline]] inline bool Sequencer::pass_at_once(const NodeBase& from, const Upstreams& inlet, const Now& now,
                                                           bool is_mark, Delivery& sender) {
  if (is_idle()) {
    now(sender);
    return true;
  }
  if (!leads(from, inlet)) return false;
  is_passing_ = true;
  now(sender);
  hold_back(*lead_.input, is_mark, sender);
  is_passing_ = false;
  if (owes_pump_) pump();
  return true;
}

}  // namespace penstock::detail
