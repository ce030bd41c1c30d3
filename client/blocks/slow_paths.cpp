#include "client/blocks/slow_paths.hpp"

#include <algorithm>
#include <vector>

#include "client/blocks/pipeline.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/detail/sources/file_source.hpp"
#include "runtime/graph/slow_path.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// Returns an empty text if the stream is limited by something else.
std::string why_no_blocks(NodeBase& source, Scatter& scatter, const std::string& obstacle) {
  const client::InFlight limit = scatter.gate()->limit();
  const std::vector<NodePtr> before = upstreams_of(scatter);
  if (!limit.has_quick_elements() || before.empty()) return "";
  if (before.front().get() != &source)
    return shown_name(*before.front()) + " stands before scatter(). Call scatter() directly on the source";
  if (!feeds_only(source, scatter)) return "it has a branch beside scatter(). Branch after one scatter() instead";
  if (scatter.entry_for_blocks() == nullptr) return "scatter_by() needs each key. Use scatter()";
  if (!obstacle.empty()) return obstacle;
  if (limit.keeps_runs_short()) return "results may overtake each other. Remove the option order of gather()";
  if (!limit.suits_blocks())
    return "its in-flight limit is fixed or small. Remove buffer(), max_in_flight and max_in_flight_bytes";
  if (!scatter.gate()->suits_blocks()) return "";
  return "workers cannot read its input, or many records fail. "
         "Use regular files that the workers see, with text in UTF-8, and filter records out instead of throwing";
}

}  // namespace

std::string shown_name(NodeBase& node) {
  const std::vector<NodePtr> next = downstreams_of(node);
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
  const Without skipped{.dead_letters = true, .side_inputs = true, .joins = true};
  for (NodePtr& each : stores(node) ? std::vector{node.life()->pin()} : nodes_after(node, skipped, stores)) {
    if (!each) continue;
    const bool has_own_states = dynamic_cast<StateAccess*>(each.get()) != nullptr;  // keyed_process()
    if (each->has_final_flush() && each->facts().role == Role::kWindow && !has_own_states) return std::move(each);
  }
  return nullptr;
}

std::string why_no_fold(NodeBase& window, const std::string& obstacle) {
  return "gets each element from the workers instead of partial results, because " +
         (dynamic_cast<FoldingWindows*>(&window) != nullptr ? obstacle
                                                            : "it stands after gather(). Move gather() after it");
}

void warn_if_without_blocks(Scatter& scatter, const std::string& obstacle) {
  const auto is_remote = [](NodeBase& node) { return node.facts().role == Role::kRemote; };
  for (const NodePtr& node : nodes_before(scatter, {.dead_letters = true, .side_inputs = true}, is_remote)) {
    const auto* const source = dynamic_cast<FileSource*>(node.get());
    if (source == nullptr || !source->is_finite()) continue;
    if (const std::string why = why_no_blocks(*node, scatter, obstacle); !why.empty())
      return note_slow_path(*node, "parses a large input in the client instead of on the workers, because " + why);
  }
}

}  // namespace penstock::detail
