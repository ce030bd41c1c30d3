// Decides when the snapshots of a graph are taken, and tells the program about them.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "runtime/persist/restore.hpp"
#include "runtime/persist/saved_counts.hpp"
#include "runtime/persist/writer.hpp"

namespace penstock::detail {

class NodeSnapshotterImpl;

// Starts the barriers of one graph: on a timer, on request, and when the input ends. It stops the sources for good when
// no further snapshot may be written, which is after a lost element or a lost lease.
//
// The nodes own it through their snapshotters, so it lasts as long as the graph. The class is thread-safe.
class SnapshotCoordinatorImpl final : public SnapshotCoordinator,
                                      public std::enable_shared_from_this<SnapshotCoordinatorImpl> {
 public:
  // Gives each node its snapshotter, and replays the recorded elements. The loops must be paused, and the store must
  // have `first` already.
  static std::shared_ptr<SnapshotCoordinatorImpl> start(SnapshotPlan graph_plan, Replay replay,
                                                        std::unique_ptr<StateStore> store, FileHeader header,
                                                        const Snapshot& first,
                                                        const std::shared_ptr<CrashLoopDetector>& crash_detector,
                                                        Duration every);
  ~SnapshotCoordinatorImpl();
  SnapshotCoordinatorImpl(const SnapshotCoordinatorImpl&) = delete;
  SnapshotCoordinatorImpl& operator=(const SnapshotCoordinatorImpl&) = delete;

  void begin_snapshot() override { take(Reason::kAsked); }
  void begin_further_snapshot() override { take(Reason::kFurther); }
  bool is_cut_short() const override;
  bool awaits_other_shards() const override;
  bool is_replaced() const override;
  void set_cut_short(bool is_cut_short) override { is_cut_short_ = is_cut_short; }
  bool waits_for_barriers() const override { return writer_->waits_for_barriers(); }
  bool is_draining() const override { return is_draining_; }
  void save_before_exit() override;
  void amend_before_exit() override { writer_->write_amendments(); }
  void save() { save_within(std::nullopt); }
  void copy_to(const std::string& path);
  Shard shard() const { return plans_.front().state.context.shard; }
  SnapshotReport report() const override;
  Duration period() const override { return every_; }

  // ---- for the snapshotters of the nodes ----
  // Returns the snapshot of a barrier. That snapshot must not be complete.
  std::shared_ptr<Snapshot> of(std::int64_t barrier) const { return writer_->find(barrier); }
  SavedCounts& counts() const { return *counts_; }
  void take_if_due();
  void set_awaits_input(std::size_t node, bool awaits);
  void input_ends(std::size_t node, Delivery* delivery);
  void give_up(const NodePlan& plan, const std::exception_ptr& error);
  // Ends the run after the loss of the lease. Returns false if the program emits elements itself, so that they must
  // fail.
  bool step_down();

 private:
  SnapshotCoordinatorImpl(SnapshotPlan graph_plan, Duration every)
      : plans_(std::move(graph_plan.nodes)), counts_(std::move(graph_plan.counts)), every_(every) {}

  enum class Reason : std::uint8_t { kPeriod, kAsked, kEnd, kFurther };

  NodeSnapshotterImpl& snapshotter(std::size_t index) const;
  void explain_crashes(const CrashLoopDetector& crash_detector, const Snapshot& first);
  void replay_and_begin(Replay replay);
  // Begins a snapshot. Once the last one was begun, it returns that one instead, except for kFurther.
  std::shared_ptr<Snapshot> take(Reason reason);
  // Returns false if the time is over.
  bool save_within(std::optional<Duration> limit);
  void watch_lease();
  void watch_drain_order();
  void set_draining(bool is_draining);
  void drain_further();
  // Returns whether all roots are sources.
  bool stop_sources();
  void tick_later();
  void tick();
  std::string waits_for(std::int64_t barrier) const;
  std::string problem() const;

  std::vector<NodePlan> plans_;
  const std::shared_ptr<SavedCounts> counts_;
  const Duration every_;
  std::vector<std::size_t> roots_;
  // Each snapshot begins with this many parts.
  std::size_t parts_ = 0;
  // This node has the timer. It is null unless all roots have loops.
  NodeBase* clock_ = nullptr;
  std::shared_ptr<Writer> writer_;
  // The lease and the order are null with a state file.
  std::shared_ptr<Lease> lease_;
  std::shared_ptr<DrainOrder> drain_order_;

  mutable Mutex mutex_;
  // The ends of these nodes come before the last snapshot.
  std::set<std::size_t> open_ PENSTOCK_GUARDED_BY(mutex_);
  std::set<std::size_t> awaiting_input_ PENSTOCK_GUARDED_BY(mutex_);
  std::shared_ptr<Snapshot> last_ PENSTOCK_GUARDED_BY(mutex_);
  std::atomic<bool> has_given_up_{false};
  std::atomic<bool> is_cut_short_{false};
  std::atomic<bool> is_draining_{false};
  // A graph without a timer takes its next snapshot at this time.
  std::atomic<std::chrono::steady_clock::time_point> due_;
  std::atomic<unsigned> ticks_without_snapshot_{0};
  std::atomic<std::uint64_t> saved_at_tick_{0};
  Loop::Timer timer_;
  Loop::Timer drain_timer_;
};

}  // namespace penstock::detail
