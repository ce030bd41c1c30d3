#include "penstock/detail/inner_watermarks.hpp"

#include <vector>

#include "client/streams/remote_batches.hpp"
#include "client/streams/remote_keyed_accumulate.hpp"
#include "client/streams/remote_nodes.hpp"
#include "penstock/detail/remote_stream.hpp"

namespace penstock::detail {
namespace {

// These nodes keep the order, and have one input. After any other node, the watermark of an Origin may be too far ahead.
// But such a node has passed all watermarks as marks.
bool keeps_runs(NodeBase* node) {
  return dynamic_cast<RemoteMapNode*>(node) != nullptr || dynamic_cast<RemoteBatchNode*>(node) != nullptr ||
         dynamic_cast<RemoteAccumulateNode*>(node) != nullptr || dynamic_cast<RemoteFlattenNode*>(node) != nullptr ||
         dynamic_cast<RemoteKeyedAccumulateNode*>(node) != nullptr;
}

bool has_runs_of_scatter(NodeBase& node) {
  std::vector<NodePtr> before = upstreams_of(node);
  while (before.size() == 1 && keeps_runs(before.front().get())) before = upstreams_of(*before.front());
  return before.size() == 1 && dynamic_cast<Scatter*>(before.front().get()) != nullptr;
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
