// Decides which helper nodes the dashboard draws as a part of a neighbour, so that the picture matches the program.
#include "runtime/monitor/inner_nodes.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <string>

namespace penstock::detail {

void assign_inner_nodes(const std::vector<NodeBase*>& nodes, GraphReport& report) {
  std::map<std::uint64_t, NodeReport*> by_id;
  std::map<std::string, std::uint64_t> first_sinks;
  // Sinks for the same file of dead letters become parts of the first one.
  for (NodeReport& node : report.nodes) {
    by_id.emplace(node.id, &node);
    if (node.dead_letter_file.empty()) continue;
    const auto [first, is_first] = first_sinks.emplace(node.dead_letter_file, node.id);
    if (!is_first) node.part_of = first->second;
    node.title = std::filesystem::path(node.dead_letter_file).filename();
  }
  // Each inner node says whether it belongs to the next or the previous node. The node before a file of dead letters
  // belongs to that sink.
  for (const EdgeReport& edge : report.edges) {
    if (edge.errors) continue;
    NodeReport& from = *by_id.at(edge.from);
    NodeReport& to = *by_id.at(edge.to);
    if (from.part == NodePart::kOfNext || !to.dead_letter_file.empty()) {
      from.part_of = edge.to;
    } else if (to.part == NodePart::kOfPrevious) {
      to.part_of = edge.from;
    }
  }
  // A neighbour may be an inner node too, so this loop follows each chain to the node that is drawn.
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    NodeReport& node = report.nodes[i];
    if (node.part_of == 0) continue;
    NodeReport* whole = &node;
    // `left` ends the search if the parts refer to each other in a circle.
    for (std::size_t left = nodes.size(); whole->part_of != 0 && left > 0; --left) whole = by_id.at(whole->part_of);
    node.part_of = whole->id;
    // The program has a handle only to the last part, so that part has the name and the location for the whole.
    if (node.part != NodePart::kOfPrevious) continue;
    const bool is_named = nodes[i]->life()->is_named();
    if (is_named) whole->title = node.name;
    if (is_named || !node.location.empty()) whole->location = node.location;
  }
}

}  // namespace penstock::detail
