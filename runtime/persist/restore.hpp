// Matches the nodes of a graph with those of the state file, and loads them.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "penstock/persist_options.hpp"
#include "runtime/persist/snapshot.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/persist/state_file.hpp"

namespace penstock::detail {

// A node that was loaded, and the elements and watermarks that were in flight to it.
struct RestoredNode {
  struct Entry {
    std::size_t inlet;
    EventNanos time;
    std::unique_ptr<void, void (*)(void*)> element{nullptr, nullptr};  // null for a watermark
    std::string edge = {};                                             // of a watermark
  };

  // Call it on the node's thread.
  void resume(const NodePlan& plan);

  std::size_t index;  // of its plan
  std::vector<Entry> entries = {};
};
using Replay = std::vector<RestoredNode>;

// Use it while the loops are paused. All functions throw Error.
class Restoration {
 public:
  // Lists all nodes that do not fit the file.
  Restoration(std::string subject, SnapshotPlan& graph_plan, const PersistOptions& options, StoredState stored,
              bool starts_afresh = false);
  // Changes the nodes, but no file. It loads all of them, unless `is_wanted` chooses.
  void load(bool (*is_wanted)(const NodePlan&) = nullptr);
  // Cuts the output files back, and returns the first snapshot of this run.
  std::shared_ptr<Snapshot> accept();

  const StoredState& stored() const { return stored_; }
  const FileHeader& header() const { return header_; }
  Replay take_replay() { return std::move(replay_); }

 private:
  const StoredNode* stored_as(const std::string& name) const;
  const StoredNode* choose_stored(const NodePlan& plan);
  std::string compare(NodePlan& plan, const StoredNode& stored);
  const Conversion* conversion_for(const std::string& old, const StateSlot& slot, const Conversion& offered);
  std::string fit_slots(NodeState& state, const std::string& signature, const NodePlan& plan, const StoredNode& stored);
  void check_options();
  void make_header();
  void load_node(std::size_t index);
  void load_state(NodePlan& plan, const StoredNode& stored, ReshardInput* reshard_input);
  void load_recorded(NodePlan& plan, const StoredNode& stored, RestoredNode& restored);
  bool is_forgotten(const std::string& name) const;

  const std::string subject_;
  std::vector<NodePlan>& plans_;
  const PersistOptions& options_;
  const StoredState stored_;
  const bool starts_afresh_;               // no node is loaded
  std::vector<const StoredNode*> chosen_;  // for each plan; null if the node starts empty
  std::deque<Conversion> nested_;
  std::string problems_;
  FileHeader header_;
  SharedByNodes shared_;
  std::set<std::string> own_partitions_;  // see ReshardInput
  std::vector<std::function<void()>> when_accepted_;
  Replay replay_;
};

}  // namespace penstock::detail
