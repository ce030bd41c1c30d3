// Starts a job from its beginning.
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
