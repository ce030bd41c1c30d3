// Lets persist() continue from the last snapshot, although the program may have changed since. It matches the nodes of
// the graph with the stored ones by name, compares their types and settings, applies the user's upgrades, and loads the
// nodes.
//
// A node declares each type or setting as a *slot*, and its *signature* has one line of text for each slot. A snapshot
// may also have *recorded* elements, which were in flight to a node with several inputs. They are delivered again.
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
  // A recorded element or watermark.
  struct Entry {
    std::size_t inlet;
    EventNanos time;
    // The element is null for a watermark.
    std::unique_ptr<void, void (*)(void*)> element{nullptr, nullptr};
    // Only a watermark has the label of its edge.
    std::string edge = {};
  };

  // Calls on_restored() of the node, and delivers the entries. Call it on the node's thread.
  void resume(const NodePlan& plan);

  // This is the position of the node in the SnapshotPlan.
  std::size_t index;
  std::vector<Entry> entries = {};
};
// The loaded nodes, which the coordinator resumes before the first new element.
using Replay = std::vector<RestoredNode>;

// Brings a graph back to a stored snapshot, in three steps. The constructor matches the nodes with the stored ones,
// load() changes the nodes, and accept() changes the files. So a graph that is refused leaves all files alone.
//
// Use it while the loops are paused. Its functions throw Error.
class Restoration {
 public:
  // Throws an Error that lists all nodes that do not fit the stored state. `subject` begins its message.
  Restoration(std::string subject, SnapshotPlan& graph_plan, const PersistOptions& options, StoredState stored,
              bool starts_afresh = false);
  // Changes the nodes, but no file. If `is_wanted` is given, it loads only the nodes for which that returns true.
  void load(bool (*is_wanted)(const NodePlan&) = nullptr);
  // Cuts the output files back, and returns the first snapshot of this run.
  std::shared_ptr<Snapshot> accept();

  const StoredState& stored() const { return stored_; }
  // Returns the list of nodes that this run writes with each snapshot.
  const FileHeader& header() const { return header_; }
  Replay take_replay() { return std::move(replay_); }

 private:
  const StoredNode* stored_as(const std::string& name) const;
  // Returns the stored node whose state this node takes, by its own name or through a rename, or else null.
  const StoredNode* choose_stored(const NodePlan& plan);
  std::string compare(NodePlan& plan, const StoredNode& stored);
  // Returns the conversion from the signature `old` to that of the slot, if `offered` can do it directly or for nested
  // values.
  const Conversion* conversion_for(const std::string& old, const StateSlot& slot, const Conversion& offered);
  // Compares the slots with the stored signature, and gives them their upgrades. Returns the difference, or an empty
  // text.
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
  // In a fresh start, no node is loaded.
  const bool starts_afresh_;
  // Each node of the plan has its stored node here, or null if it starts empty.
  std::vector<const StoredNode*> chosen_;
  // This owns the conversions that conversion_for() has derived for nested values.
  std::deque<Conversion> nested_;
  std::string problems_;
  FileHeader header_;
  SharedByNodes shared_;
  // RestoreAccess::own_partitions() returns this set.
  std::set<std::string> own_partitions_;
  // The nodes have left these changes of their files for accept().
  std::vector<std::function<void()>> when_accepted_;
  Replay replay_;
};

}  // namespace penstock::detail
