// Tells an outbox which of its changes are durable, and asks for further snapshots.
#pragma once

#include <cstdint>
#include <functional>

#include "penstock/detail/graph/node.hpp"
#include "runtime/state/state_work.hpp"

namespace penstock::detail {

// Use it on the node's loop. Saves are numbered from 1.
class SnapshotWait {
 public:
  SnapshotWait(NodeBase& node, std::function<void()> changed) : node_(node), changed_(std::move(changed)) {}

  // The save that will have a change that is made now.
  std::uint64_t next_save() const { return saves_ + 1; }
  bool is_durable(std::uint64_t save) const { return save <= durable_; }
  // Call it in saves().
  void note_save(const StateWork& work);

  // Begins a snapshot, unless one is about to have the changes, or one has just failed. Call it between two elements.
  void ask();
  // Whether the cut of that snapshot is still upstream.
  bool awaits_cut() const { return awaits_cut_; }
  // Whether the snapshot at the end of the input is durable, and no other is open.
  bool is_after_last() const { return has_seen_last_ && durable_ == saves_ && !awaits_cut_; }
  // Whether the save in progress is later than that snapshot.
  bool is_further() const { return is_further_; }
  // Whether no further change may become durable. Another part of the graph has reported the reason.
  bool is_forbidden() const;
  // Whether snapshots fail, and the program cannot wait for that to change.
  bool is_hopeless() const;
  // Call it if elements come although an earlier run has written rows after its last cut.
  void warn_of_earlier_flush() const;

 private:
  NodeBase& node_;
  const std::function<void()> changed_;
  std::uint64_t saves_ = 0;
  std::uint64_t over_ = 0;
  std::uint64_t durable_ = 0;
  unsigned dropped_in_a_row_ = 0;
  bool awaits_cut_ = false;
  bool has_seen_last_ = false;
  bool is_further_ = false;
  bool is_refused_ = false;
  TimePoint not_before_ = TimePoint::min();
};

}  // namespace penstock::detail
