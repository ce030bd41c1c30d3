// A snapshot waits for the elements that are in flight, so a persisted stream must not have many slow ones.
// SnapshotPace (client/core/snapshot_pace.hpp) computes a limit for them, and Pacer supplies it with the time and with
// the number of tasks in the cluster. The gate of a scatter() and each Room (room.hpp) ask their Pacer whether more
// elements may enter.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "client/core/snapshot_pace.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

class NodeBase;

// Describes a persisted graph, which cannot change.
struct PacedGraph {
  // This is the time between two snapshots.
  Duration period{};
  std::vector<std::uint64_t> nodes;         // the ids of its nodes, as in Stage::node, sorted
  std::vector<std::uint64_t> serial_nodes;  // the ids of those that run one task at a time, or one for each key
};
// Describes the graph of the node, which must be persisted.
std::shared_ptr<const PacedGraph> paced_graph_of(NodeBase& node);

// Drives one SnapshotPace. While there is no room, it regularly asks how much work the cluster has, with at most one
// question in flight. The owner guards it with a lock.
class Pacer {
 public:
  using Work = client::SnapshotPace::Work;
  struct Terms {
    PortPtr port;
    std::shared_ptr<const PacedGraph> graph;
    std::size_t batch = 0;  // the sizes of all map_batches() together
  };

  // Soon after has_room() has returned false, calls `looked` on the client's loop. That function must call look(), and
  // then has_room() if something still waits.
  Pacer(Terms terms, std::function<void(const Work&)> looked);

  const Terms& terms() const { return terms_; }
  void enter(std::size_t elements) { pace_.enter(elements); }
  void leave(std::size_t elements) { pace_.leave(elements, std::chrono::steady_clock::now()); }
  // Like has_room(), it returns whether another element may enter. But it does not read the clock, so the limit may be
  // out of date.
  bool had_room() const { return pace_.had_room(); }
  bool suits_blocks() const { return pace_.suits_blocks(); }
  bool has_room();
  void look(const Work& work);

 private:
  const Terms terms_;
  const std::function<void(const Work&)> looked_;
  client::SnapshotPace pace_;
  bool is_looking_ = false;
};

}  // namespace penstock::detail
