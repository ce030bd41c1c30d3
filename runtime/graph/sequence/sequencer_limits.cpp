// The part of Sequencer that limits how many entries may wait, by making their senders wait. sequencer.hpp explains why
// that causes no deadlock.
#include <algorithm>
#include <utility>

#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "runtime/graph/sequence/sequencer_input.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

std::size_t largest_capacity(const SequenceTrackers& trackers) {
  std::size_t largest = 0;
  for (const Shared<SequenceTracker>& each : trackers) largest = std::max(largest, each->capacity());
  return largest;
}

}  // namespace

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
  if (is_new) {
    ++unpaired.elements;
  } else {
    --unpaired.elements;
  }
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
