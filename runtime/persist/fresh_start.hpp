// Starts a job from its beginning: it drops the state, and the output that belongs to that state.
//
// Only the old state knows the files of a dataset, so the output is removed first. A marker beside the state file keeps a run
// after a crash in between from continuing without that output.
#pragma once

#include <string>

#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// All functions throw Error.
class FreshStart {
 public:
  // `state_file` is empty for a state on a server.
  FreshStart(std::string subject, const std::string& state_file);

  bool is_wanted() const { return is_wanted_; }
  void remove_output(SnapshotPlan& graph_plan, const StoredState& old) const;
  // Call it when the new state is durable.
  void finish() const;

 private:
  const std::string subject_;
  const std::string marker_;
  bool is_wanted_;
};

}  // namespace penstock::detail
