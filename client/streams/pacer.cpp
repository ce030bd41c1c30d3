// Limits the elements in flight of a persisted stream, so that its snapshots need not wait long for them. It gives
// SnapshotPace the time, and the number of tasks in the cluster.
#include "client/streams/pacer.hpp"

#include <set>
#include <utility>

#include "client/keyed/remote_keyed_accumulate.hpp"
#include "client/streams/remote_nodes.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// While there is no room, the pacer counts the cluster's tasks at this interval. So a thread lacks work for at most
// this long. It takes a timer, because the tasks of other nodes and new workers change the answer without freeing a
// slot.
constexpr std::chrono::milliseconds kBetweenPaceLooks{10};

}  // namespace

std::shared_ptr<const PacedGraph> paced_graph_of(NodeBase& node) {
  std::set<std::uint64_t> all;
  std::set<std::uint64_t> serial;
  for (const NodePtr& each : connected_nodes(node)) {
    all.insert(each->life()->id());
    if (each->facts().is_serial) serial.insert(each->life()->id());
  }
  return std::make_shared<const PacedGraph>(
      PacedGraph{node.snapshotter()->coordinator().period(), {all.begin(), all.end()}, {serial.begin(), serial.end()}});
}

Pacer::Pacer(Terms terms, std::function<void(const Work&)> looked)
    : terms_(std::move(terms)),
      looked_(std::move(looked)),
      pace_(terms_.graph->period, terms_.batch, terms_.port->threads()) {}

// If there is no room, it also sets a timer that counts the cluster's tasks, unless such a count is pending.
bool Pacer::has_room() {
  const TimePoint now = std::chrono::steady_clock::now();
  if (pace_.has_room(now)) return true;
  if (std::exchange(is_looking_, true)) return false;
  // The count runs on the loop, so that the nodes have submitted the tasks that are due.
  auto look = [weak = std::weak_ptr(terms_.port), graph = terms_.graph, looked = looked_] {
    if (const PortPtr port = weak.lock())
      looked({port->threads(), port->tasks_of(graph->nodes), port->tasks_of(graph->serial_nodes)});
  };
  terms_.port->remind(now + kBetweenPaceLooks,
                      [loop = terms_.port->loop(), look = std::move(look)](TimePoint) { loop->post(look); });
  return false;
}

void Pacer::look(const Work& work) {
  is_looking_ = false;
  pace_.look(work, std::chrono::steady_clock::now());
}

}  // namespace penstock::detail
