#include "runtime/persist/reshard/former_shards.hpp"

#include <algorithm>
#include <vector>

#include "penstock/error.hpp"
#include "runtime/persist/participant.hpp"

namespace penstock::detail {
namespace {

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

StoredState with_inherited_headers(StoredState state) {
  if (state.former.empty()) return state;
  for (const StoredNode& node : state.former.front()->nodes) {
    if (node.header.heritage() == Heritage::kNothing || node.header.has_row_counts()) continue;
    FileNodeHeader& header = state.nodes.emplace_back().header = node.header;
    const auto has_rows = [](const StoredNode* each) { return !each->rows.empty(); };
    if (std::ranges::any_of(former_nodes(state, header), has_rows)) header.flags |= FileNodeHeader::kWasDivided;
  }
  return state;
}

bool inherit_node(NodePlan& plan, const FileNodeHeader& header, const StoredState& state,
                  std::set<std::string>& own_partitions,
                  absl::FunctionRef<void(const StoredNode& former, Inheritance& inheritance)> load) {
  const Heritage heritage = plan.form.division.heritage;
  if (heritage != header.heritage())
    throw Error(
        "it follows other sources or exchanges than in the former shards. Start each new shard once with their graph");
  if (heritage == Heritage::kOnlyFirst && plan.form.shard.index != 0) return false;
  std::vector<const StoredNode*> nodes = former_nodes(state, header);
  if (heritage == Heritage::kOnlyFirst) nodes.resize(1);
  std::string watermarks = nodes.front()->watermarks;
  for (const StoredNode* const node : nodes) watermarks = smaller_watermarks(watermarks, node->watermarks);
  if (heritage == Heritage::kCopy) nodes.resize(1);

  Inheritance inheritance{.is_merging = heritage == Heritage::kKeys || heritage == Heritage::kMerged,
                          .own_partitions = &own_partitions};
  for (const StoredNode* const node : nodes) {
    inheritance.next_watermark = 0;
    inheritance.is_last = node == nodes.back();
    if (inheritance.is_last) {
      for (const StoredNode* const each : nodes) inheritance.rows.push_back(&each->rows);
    }
    load(*node, inheritance);
  }
  load_watermarks(plan, watermarks);
  return true;
}

}  // namespace penstock::detail
