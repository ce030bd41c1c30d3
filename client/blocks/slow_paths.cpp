// Writes the parts of the warnings that tell a user why workers cannot do a node's work for whole blocks of a file, and
// finds the node that such a warning should name.
#include "client/blocks/slow_paths.hpp"

#include <utility>
#include <vector>

#include "penstock/detail/nodes/offload.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {

std::string shown_name(NodeBase& node) {
  const std::vector<NodePtr> next = downstreams_of(node);
  // Penstock inserts such nodes to transport elements, so the user would not know their names.
  const bool is_hidden = node.facts().role == Role::kRemote && !node.facts().is_scatter;
  return is_hidden && next.size() == 1 ? shown_name(*next.front()) : "'" + node.name() + "'";
}

std::string needs_each_element(NodeBase& node) {
  return shown_name(node) +
         " needs each element in the client. If possible, give that node its own branch after scatter()";
}

std::string cannot_be_sent(NodeBase& node) {
  return "a function or a value of " + shown_name(node) +
         " cannot be sent. Capture no references, and use types with an encoding";
}

NodePtr first_window_after(NodeBase& node) {
  const auto stores = [](NodeBase& each) {
    return each.facts().elements == ElementUse::kStores || each.has_final_flush();
  };
  if (node.facts().merges_partials) return node.life()->pin();
  if (stores(node)) return nullptr;
  for (NodePtr& each : nodes_after(node, {.dead_letters = true, .side_inputs = true, .joins = true}, stores)) {
    if (each->facts().merges_partials) return std::move(each);
  }
  return nullptr;
}

// Only a window on a distributed stream has an Offload. So a window without one stands after gather().
std::string why_no_fold(NodeBase& window, const std::string& obstacle) {
  return "gets each element from the workers instead of partial results, because " +
         (offload_of(window) != nullptr ? obstacle : "it stands after gather(). Move gather() after it");
}

}  // namespace penstock::detail
