// Keeps the dashboard's counts of rows in each snapshot, so that a restart takes them back as far as the output.
//
// They are the state of one further stored node, after those of the plans. It may vanish, so older programs open the file too.
// Only a watched graph counts its rows. A state that has never had one lacks this node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/mutex.hpp"
#include "runtime/persist/snapshot.hpp"
#include "runtime/persist/snapshot_plan.hpp"

namespace penstock::detail {

// Thread-safe.
class SavedCounts {
 public:
  // Loads the counts, and adds their node to the header and to the first snapshot.
  SavedCounts(const std::vector<NodePlan>& plans, const StoredState& stored, bool starts_afresh, FileHeader& header,
              Snapshot& first);

  // Call them where the node's elements pass. Later elements may enter a node before the cut leaves it.
  void barrier_enters(std::size_t index, std::int64_t barrier);
  void barrier_leaves(std::size_t index, Snapshot& snapshot);

  std::shared_ptr<const EarlierRows> earlier() const { return earlier_; }

 private:
  struct Node {
    NodeBase* node;
    std::string label;
    bool is_aside;
  };
  struct Content {
    bool is_partial = false;
    std::map<std::string, RowCounts> by_label = {};  // nodes that the program no longer has share the empty label
  };
  struct OpenBarrier {
    std::map<std::size_t, std::uint64_t> taken;  // by the nodes that it is in
    std::size_t passed = 0;                      // nodes
    Content content;
  };

  void assign(Content loaded);
  // Returns the encoded sum.
  std::string with_earlier(Content content) const;

  std::vector<Node> nodes_;
  const std::shared_ptr<EarlierRows> earlier_ = std::make_shared<EarlierRows>();
  bool was_stored_ = false;
  Mutex mutex_;
  std::map<std::int64_t, OpenBarrier> open_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
