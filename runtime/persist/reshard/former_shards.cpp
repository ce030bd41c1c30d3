// Loads the nodes of a new shard from the states of the old shards, after the number of shards has changed.
#include "runtime/persist/reshard/former_shards.hpp"

#include <algorithm>
#include <vector>

#include "penstock/error.hpp"
#include "runtime/persist/node_snapshotter.hpp"

namespace penstock::detail {
namespace {

// Returns this node's state in each former shard. Throws Error if one lacks it.
std::vector<const StoredNode*> former_nodes(const StoredState& state, const FileNodeHeader& header) {
  std::vector<const StoredNode*> nodes;
  for (const auto& shard : state.former) {
    const auto found = std::ranges::find_if(shard->nodes, [&header](const StoredNode& node) {
      return node.header.name == header.name && node.header.signature == header.signature;
    });
    if (found == shard->nodes.end())
      throw Error("the state of a former shard is damaged: it lacks '" + header.name + "'");
    nodes.push_back(&*found);
  }
  return nodes;
}

}  // namespace

StoredState with_former_headers(StoredState state) {
  if (state.former.empty()) return state;
  for (const StoredNode& node : state.former.front()->nodes) {
    // Such a node starts empty, and so do the dashboard's counts of rows.
    if (node.header.mode() == ReshardMode::kNothing || node.header.has_row_counts()) continue;
    FileNodeHeader& header = state.nodes.emplace_back().header = node.header;
    const auto has_rows = [](const StoredNode* each) { return !each->rows.empty(); };
    if (std::ranges::any_of(former_nodes(state, header), has_rows)) header.flags |= FileNodeHeader::kWasDivided;
  }
  return state;
}

bool load_from_former_shards(NodePlan& plan, const FileNodeHeader& header, const StoredState& state,
                             std::set<std::string>& own_partitions,
                             absl::FunctionRef<void(const StoredNode& former, ReshardInput& reshard_input)> load) {
  const ReshardMode mode = plan.state.reshard_mode;
  if (mode != header.mode())
    throw Error(
        "it follows other sources or exchanges than in the former shards. Start each new shard once with their graph");
  // With kOnlyFirst, only the new shard 0 loads, and only from the old shard 0. With kCopy, each new shard loads the
  // state of the old shard 0, but the smallest watermarks of all. The other modes load all old states.
  if (mode == ReshardMode::kOnlyFirst && plan.state.context.shard.index != 0) return false;
  std::vector<const StoredNode*> nodes = former_nodes(state, header);
  if (mode == ReshardMode::kOnlyFirst) nodes.resize(1);
  std::string watermarks = nodes.front()->watermarks;
  for (const StoredNode* const node : nodes) watermarks = smaller_watermarks(watermarks, node->watermarks);
  if (mode == ReshardMode::kCopy) nodes.resize(1);

  ReshardInput reshard_input{.is_merging = mode == ReshardMode::kKeys || mode == ReshardMode::kMerged,
                             .own_partitions = &own_partitions};
  // Each old state gets one call of the node's saves(). The last call gets the rows of all of them.
  for (const StoredNode* const node : nodes) {
    reshard_input.next_watermark = 0;
    reshard_input.is_last = node == nodes.back();
    if (reshard_input.is_last) {
      for (const StoredNode* const each : nodes) reshard_input.rows.push_back(&each->rows);
    }
    load(*node, reshard_input);
  }
  load_watermarks(plan, watermarks);
  return true;
}

}  // namespace penstock::detail
