// The part of one node in the snapshots, after Chandy and Lamport (Distributed snapshots, ACM TOCS 3(1), 1985).
//
// A node saves its state when it passes the cut on. Where streams meet, the first copy of the cut goes on to the node. The
// other edges are recorded until their copy arrives, so nothing has to wait. Several cuts may be in flight.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "penstock/detail/graph/snapshotter.hpp"
#include "runtime/persist/snapshot.hpp"
#include "runtime/persist/snapshot_plan.hpp"

namespace penstock::detail {

class SnapshotCoordinatorImpl;

class NodeSnapshotterImpl final : public NodeSnapshotter {
 public:
  NodeSnapshotterImpl(std::shared_ptr<SnapshotCoordinatorImpl> coordinator, NodePlan& plan, std::size_t index);

  SnapshotCoordinator& coordinator() override;
  bool has_state() const override { return plan_.state.has_state; }
  bool receives_mail() const override;
  bool barrier_enters(Upstreams& inlet, const NodeBase& from, Mark barrier) override;
  void barrier_leaves(Mark barrier) override;
  std::int64_t last_barrier() const override { return left_; }
  bool element_enters(Upstreams& inlet, const NodeBase& from, void* element, Delivery& delivery) override;
  void watermark_enters(Upstreams& inlet, const NodeBase& from, EventNanos watermark) override;
  void abort_since(std::int64_t barrier, const std::string& why) override;
  void element_is_lost(const std::exception_ptr& error) override;
  void set_awaits_input(bool awaits) override;
  void set_position(Position position) override;
  void between_elements() override;
  void input_ends(Delivery* delivery) override;

  // For a root, or a node that the last snapshot has waited for: starts all cuts up to this one that it has not started.
  void start_barriers(std::int64_t last);
  // For a source: adds 1 for each of its elements.
  void count_elements(std::uint64_t& counter);
  // The last cut that has come. Any thread.
  std::int64_t entered() const { return entered_; }

 private:
  std::size_t edge_of(const Upstreams& inlet, const NodeBase& from) const;
  bool enter(std::int64_t barrier);
  // `element` is null for a watermark.
  void record(std::size_t edge, EventNanos time, void* element);

  const std::shared_ptr<SnapshotCoordinatorImpl> coordinator_;
  NodePlan& plan_;
  const std::size_t index_;
  std::vector<std::int64_t> edge_barriers_;  // the last cut of each edge
  std::size_t open_edges_ = 0;               // the copies of cuts that have entered and are still to come
  std::atomic<std::int64_t> entered_{0};
  std::atomic<std::int64_t> left_{0};
  std::int64_t wanted_ = 0;  // of a root
  Position position_ = Position::kExact;
  bool awaits_input_ = false;
  std::uint64_t* counter_ = nullptr;
  const Upstreams* counted_inlet_ = nullptr;  // its first downstream
};

// The watermarks of a node's inputs, which are not part of its own state.
std::string save_watermarks(const NodePlan& plan);
// Throws Error if the bytes are invalid.
void load_watermarks(const NodePlan& plan, std::string_view bytes);
// Merges the saved watermarks of a node in two shards. Throws like load_watermarks().
std::string smaller_watermarks(std::string_view one, std::string_view other);

}  // namespace penstock::detail
