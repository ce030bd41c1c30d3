// Commits complete snapshots to the store, in the order of their barriers. The store is the state file or PostgreSQL.
// The snapshot coordinator opens each snapshot here, the nodes fill it, and the Writer takes it from there. A snapshot
// is *open* until it was committed or dropped, and *over* after that.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/mutex.hpp"
#include "runtime/persist/crash_loop_detector.hpp"
#include "runtime/persist/snapshot.hpp"
#include "runtime/persist/state_file.hpp"

namespace penstock::detail {

// Owns the store, and the snapshots that are not over. It commits them on its own thread, so that no node waits for the
// disk unless it calls read_page().
//
// A snapshot has only the rows that have changed, so the rows of one that is not committed join the next.
//
// The class is thread-safe. A thread that needs both mutexes takes store_mutex_ first.
class Writer : public std::enable_shared_from_this<Writer> {
 public:
  using Report = std::function<void(std::exception_ptr)>;

  // Makes a writer for a store that already has the snapshot `first`. Without `has_thread`, the node that completes a
  // snapshot writes it, so that tests in virtual time are repeatable. `report` gets the first error after each success.
  static std::shared_ptr<Writer> start(std::unique_ptr<StateStore> store, FileHeader header, const Snapshot& first,
                                       std::shared_ptr<CrashLoopDetector> crash_detector, bool has_thread,
                                       Report report);
  // Writes the snapshots that are complete, and closes the store.
  void stop();
  // Writes the last snapshot again if a node has replaced a text of SnapshotAccess::amendable_text(). So a sink can
  // note before the exit that its last rows have arrived.
  void write_amendments();

  // Adds a snapshot with the next barrier number. It is complete when this many parts are finished: see Snapshot.
  std::shared_ptr<Snapshot> open(std::size_t nodes, std::size_t parts);
  // Returns the snapshot of this barrier, which must be open.
  std::shared_ptr<Snapshot> find(std::int64_t barrier) const;
  // Returns the barrier of the first snapshot that is not over, or 0.
  std::int64_t oldest_open() const;
  // Returns whether the first snapshot that is not over is incomplete.
  bool waits_for_barriers() const;
  // Makes all further snapshots fail with this error.
  void refuse_all(std::exception_ptr error);
  // Writes the last committed snapshot to a new state file.
  void copy_to(const std::string& path);
  // Returns a page of the last committed snapshot, for the node with this index in the SnapshotPlan.
  std::string read_page(std::size_t node, std::uint64_t page);

  // The problem in the report is the error of the last snapshot.
  SnapshotReport report() const;
  // Returns why the last snapshot was skipped, or an empty text.
  std::string last_skipped() const;

 private:
  Writer(std::unique_ptr<StateStore> store, FileHeader header, std::shared_ptr<CrashLoopDetector> crash_detector,
         Report report);
  void completed();
  void run();
  bool write_next();
  void commit(Snapshot& snapshot) PENSTOCK_REQUIRES(store_mutex_);
  void note_saved(const Snapshot& snapshot) PENSTOCK_REQUIRES(store_mutex_);

  const FileHeader header_;
  const std::shared_ptr<CrashLoopDetector> crash_detector_;
  const Report report_;
  // This lets stop() notice that it runs in a forked child, which lacks the writer's thread.
  const std::uint64_t maker_ = this_thread_number();
  std::thread thread_;

  Mutex store_mutex_;
  std::unique_ptr<StateStore> store_ PENSTOCK_GUARDED_BY(store_mutex_);
  // These are the nodes of the last snapshot, if one of them may amend it.
  std::vector<NodeChanges> amendable_ PENSTOCK_GUARDED_BY(store_mutex_);
  // These are the changes of the last snapshot if it was not committed. They join the next one.
  std::vector<NodeChanges> uncommitted_ PENSTOCK_GUARDED_BY(store_mutex_);

  mutable Mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::shared_ptr<Snapshot>> open_ PENSTOCK_GUARDED_BY(mutex_);
  std::int64_t last_barrier_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  bool has_thread_ = false;
  bool is_stopping_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::exception_ptr refusal_ PENSTOCK_GUARDED_BY(mutex_);
  SnapshotReport figures_ PENSTOCK_GUARDED_BY(mutex_);
  std::string last_skipped_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
