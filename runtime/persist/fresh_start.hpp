// Starts a persisted job from its beginning, when the user runs it with PENSTOCK_START_AFRESH=1. Dropping only the
// state would repeat all results in the old output, so persist() uses this class to remove that output too.
#pragma once

#include <string>

#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// Drops the state of a job, and the output that belongs to that state. Its functions throw Error.
//
// Only the old state knows the files of a dataset, so the output is removed first. If the program crashes before the
// new state is durable, a marker beside the state file keeps the next run from continuing without that output.
class FreshStart {
 public:
  // `state_file` is empty for a state on a server.
  FreshStart(std::string subject, const std::string& state_file);

  // Whether the user has asked for a fresh start, or an earlier one was interrupted.
  bool is_wanted() const { return is_wanted_; }
  // Creates the marker, and lets each sink remove its output. `old` is the state that is dropped.
  void remove_output(SnapshotPlan& graph_plan, const StoredState& old) const;
  // Removes the marker. Call it when the new state is durable.
  void finish() const;

 private:
  const std::string subject_;
  // This is the path of the marker, an empty file. A state on a server has none.
  const std::string marker_;
  bool is_wanted_;
};

}  // namespace penstock::detail
