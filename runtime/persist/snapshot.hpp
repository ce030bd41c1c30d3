// A Snapshot collects the state of all nodes at one barrier, so that a restart can continue from there. The coordinator
// begins it, each node adds its changes when the barrier passes, and the Writer commits it. An element that is in
// flight to a node may be *recorded*, which means that the snapshot has it and a restart delivers it again.
//
// These rules make a snapshot consistent:
// - A queue keeps the barrier behind its elements, so it saves nothing. A node that may keep elements for long saves
//   them instead (graph/backlog.cpp).
// - Where streams meet, the first copy of the barrier passes. The other edges are recorded until their copy comes.
//   Cycles are such edges (persist/node_snapshotter.hpp). The barrier of a finished table that workers may have waits
//   instead.
// - A sink that sends passes the barrier when the elements before it have arrived (nodes/barrier_confirmations.cpp).
// - A file sink notes the length of its file. Several sinks of one file record their lines in the same way as edges
//   (state/output_position.hpp).
// - The rows of a node with keys note their own changes. A row has a number, so no key must be compared as bytes
//   (detail/state/saved_table.hpp).
// - No snapshot moves past an outage, a full node or a lack of memory (graph/errors/shortage.hpp).
// - A restart cuts back only the job's own file, or its copy in a copy of the job (state/output_place.hpp).
// - filenames() moves a file after the commit (sources/folder/unsaved_files.hpp).
// - The scatter gate and each Room admit as many elements as have finished in the last period
//   (client/core/snapshot_pace.hpp).
// - Repeated crashes at one snapshot are counted beside the file (persist/crash_loop_detector.hpp).
// - A value that is still on a worker leaves a gap, and the snapshot stays open until it is filled
//   (state/snapshot_access.hpp, client/streams/saved_elements.hpp).
// - One thread commits complete snapshots in order. The changes of one that fails join the next (persist/writer.hpp).
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/mutex.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/node_changes.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// The start of each entry of NodeChanges::recorded. The element follows, or the label of the watermark's edge.
struct RecordedHead {
  bool is_watermark = false;
  std::uint32_t inlet = 0;
  EventNanos time = kUntimed;
};

// Collects the changes of all nodes for one barrier. A snapshot is complete when its parts are finished: one for each
// node, one for each edge, and one for each deferred text. It is over when the writer has committed or dropped it.
//
// The class is thread-safe. Each node changes only its own entry of `nodes`, and only until it has finished its parts.
class Snapshot final : public OpenSnapshot, public SnapshotContent, public std::enable_shared_from_this<Snapshot> {
 public:
  // Says why the snapshot was not committed. Both members are empty if it was.
  struct Result {
    // A snapshot is skipped if nothing is broken, and the next one may succeed.
    std::string skipped;
    // The graph's error handler gets this error.
    std::exception_ptr error;
  };
  using Over = absl::AnyInvocable<void(const Result&)>;

  // `completed` is called when all parts are finished, on any thread.
  Snapshot(std::int64_t number, std::size_t node_count, std::size_t parts, std::function<void()> completed);

  // `notice` learns whether the snapshot was committed.
  void add_notice(std::function<void(SnapshotResult)> notice) override;
  bool is_last() const override { return is_at_end; }
  void add_part() override { ++open_parts_; }
  void finish_part() override;
  // abort() skips the snapshot, and fail() makes it an error: see Result. Each keeps its first reason.
  void abort(const std::string& why) override;
  void fail(std::exception_ptr error);
  bool is_complete() const { return open_parts_ == 0; }
  Result result() const;

  // Calls the node's saves(). If that throws, the snapshot fails.
  void save_node(NodePlan& plan, std::size_t index, SharedByNodes* shared = nullptr);

  // Adds an element or a watermark that is in flight to the node.
  void record(NodePlan& plan, std::size_t index, const RecordedHead& head, void* element, const std::string& edge);

  // Calls `over` when the snapshot was committed or dropped, or at once if that has happened.
  void when_over(Over over);
  // Calls the notices and the functions of when_over(). The argument says that no later snapshot will be committed.
  void set_over(bool are_later_ones_refused = false);

  const std::int64_t barrier;
  const std::chrono::steady_clock::time_point began = std::chrono::steady_clock::now();

 private:
  std::atomic<std::size_t> open_parts_;
  const std::function<void()> completed_;
  mutable Mutex mutex_;
  Result result_ PENSTOCK_GUARDED_BY(mutex_);
  bool is_over_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::vector<std::function<void(SnapshotResult)>> notices_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<Over> waiting_ PENSTOCK_GUARDED_BY(mutex_);
};

// Returns the error of a snapshot that fails in the node.
std::exception_ptr cannot_save(const NodePlan& plan, const std::exception_ptr& cause);

}  // namespace penstock::detail
