#include "penstock/detail/inner_watermarks.hpp"

#include <algorithm>
#include <vector>

#include "client/keyed/remote_keyed_accumulate.hpp"
#include "client/streams/remote_batches.hpp"
#include "client/streams/remote_nodes.hpp"
#include "penstock/detail/remote_stream.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// Returns whether the node gets its runs from a scatter() through nodes that keep them whole. After any other node, the
// watermark in a ticket may be too far ahead. It is not needed there either, because such a node has passed all
// watermarks on as marks.
bool has_runs_of_scatter(NodeBase& node) {
  const std::vector<NodePtr> chain = chain_before(node);
  const auto first = std::ranges::find_if(chain, [](const NodePtr& before) { return !before->facts().keeps_runs; });
  return first != chain.end() && (*first)->facts().is_scatter;
}

}  // namespace

std::optional<Mark> InnerWatermarks::before(const Ticket& ticket, NodeBase& node) {
  const EventNanos watermark = ticket.origin().watermark;
  if (watermark <= passed_) return std::nullopt;
  if (!are_valid_) are_valid_ = has_runs_of_scatter(node);
  if (!*are_valid_) return std::nullopt;
  return Mark::watermark(passed_ = watermark);
}

}  // namespace penstock::detail
