// Commits complete snapshots to the state file or to PostgreSQL, in order, and keeps the figures that reports show.
#include "runtime/persist/writer.hpp"

#include <algorithm>
#include <utility>

#include "penstock/detail/fork.hpp"
#include "penstock/log.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail {
namespace {

std::uint64_t nanoseconds_since(std::chrono::steady_clock::time_point then) {
  return static_cast<std::uint64_t>(std::chrono::nanoseconds(std::chrono::steady_clock::now() - then).count());
}

void add_recent(SnapshotReport& figures, SnapshotReport::Recent snapshot) {
  if (figures.recent.size() == SnapshotReport::kMostRecent) figures.recent.erase(figures.recent.begin());
  figures.recent.push_back(std::move(snapshot));
}

}  // namespace

Writer::Writer(std::unique_ptr<StateStore> store, FileHeader header, std::shared_ptr<CrashLoopDetector> crash_detector,
               Report report)
    : header_(std::move(header)),
      crash_detector_(std::move(crash_detector)),
      report_(std::move(report)),
      store_(std::move(store)) {}

std::shared_ptr<Writer> Writer::start(std::unique_ptr<StateStore> store, FileHeader header, const Snapshot& first,
                                      std::shared_ptr<CrashLoopDetector> crash_detector, bool has_thread,
                                      Report report) {
  const std::shared_ptr<Writer> self(
      new Writer(std::move(store), std::move(header), std::move(crash_detector), std::move(report)));
  {
    const MutexLock lock(self->store_mutex_);
    self->note_saved(first);
  }
  self->has_thread_ = has_thread;
  if (has_thread) self->thread_ = std::thread([self] { self->run(); });
  return self;
}

// The graph may be destroyed by a callback on the writer's own thread.
void Writer::stop() {
  // A forked child lacks the writer's thread, and must not close the parent's store. So it never destroys the writer.
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): this leak is intended
  if (stayed_in_parent(maker_)) return never_free(new auto(shared_from_this()));
  {
    const MutexLock lock(mutex_);
    is_stopping_ = true;
    changed_.notify_all();
  }
  if (has_thread_) {
    if (thread_.get_id() == std::this_thread::get_id()) {
      thread_.detach();
    } else {
      thread_.join();
    }
  }
  write_amendments();
  // This is declared before the locks, so that the snapshots and their callbacks are destroyed without them.
  std::deque<std::shared_ptr<Snapshot>> incomplete;
  const MutexLock store_lock(store_mutex_);
  crash_detector_->clear();
  store_.reset();
  const MutexLock lock(mutex_);
  incomplete.swap(open_);
}

std::shared_ptr<Snapshot> Writer::open(std::size_t nodes, std::size_t parts) {
  const MutexLock lock(mutex_);
  return open_.emplace_back(std::make_shared<Snapshot>(++last_barrier_, nodes, parts, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->completed();
  }));
}

std::shared_ptr<Snapshot> Writer::find(std::int64_t barrier) const {
  const MutexLock lock(mutex_);
  return open_.at(static_cast<std::size_t>(barrier - open_.front()->barrier));
}

std::int64_t Writer::oldest_open() const {
  const MutexLock lock(mutex_);
  return open_.empty() ? 0 : open_.front()->barrier;
}

bool Writer::waits_for_barriers() const {
  const MutexLock lock(mutex_);
  return !open_.empty() && !open_.front()->is_complete();
}

void Writer::refuse_all(std::exception_ptr error) {
  const MutexLock lock(mutex_);
  figures_.problem = Failure{error, ""}.message();
  refusal_ = std::move(error);
}

void Writer::copy_to(const std::string& path) {
  const MutexLock lock(store_mutex_);
  if (auto* const file = dynamic_cast<StateFile*>(store_.get())) return file->copy_to(path);
  StateFile::replace(path, [state = std::make_shared<StoredState>(store_->read())](const std::string& partial) {
    StateFile(partial).fill(*state);
  });
}

std::string Writer::read_page(std::size_t node, std::uint64_t page) {
  const MutexLock lock(store_mutex_);
  return store_->read_page(page_number(header_.nodes[node].id, page));
}

SnapshotReport Writer::report() const {
  const MutexLock lock(mutex_);
  return figures_;
}

std::string Writer::last_skipped() const {
  const MutexLock lock(mutex_);
  return last_skipped_;
}

// Runs when a snapshot has become complete. It wakes the writer's thread, or writes here if there is none.
void Writer::completed() {
  while (!has_thread_ && write_next()) {
  }
  const MutexLock lock(mutex_);
  changed_.notify_all();
}

void Writer::run() {
  do {
    UniqueLock lock(mutex_);
    changed_.wait(lock.native(), [this]() PENSTOCK_REQUIRES(mutex_) {
      return is_stopping_ || (!open_.empty() && open_.front()->is_complete());
    });
  } while (write_next());
}

// Commits or drops the oldest snapshot, and tells those who wait for it. Returns false if none is open, or if the
// oldest is incomplete.
bool Writer::write_next() {
  std::shared_ptr<Snapshot> snapshot;
  bool is_news = false;
  bool is_refusing = false;
  {
    const MutexLock store_lock(store_mutex_);
    UniqueLock lock(mutex_);
    if (open_.empty() || !open_.front()->is_complete()) return false;
    snapshot = open_.front();
    if (refusal_) snapshot->fail(refusal_);
    lock.unlock();
    commit(*snapshot);
    const Snapshot::Result result = snapshot->result();
    lock.lock();
    open_.pop_front();
    // Only the first of a series of errors goes to the error handler.
    is_news = result.error && figures_.problem.empty();
    if (result.error) figures_.problem = Failure{result.error, ""}.message();
    if (result.error || !result.skipped.empty()) {
      ++figures_.failed;
      add_recent(figures_, {snapshot->began, nanoseconds_since(snapshot->began), 0,
                            result.error ? figures_.problem : result.skipped});
    }
    last_skipped_ = result.skipped;
    is_refusing = refusal_ != nullptr;
  }
  if (is_news) report_(snapshot->result().error);
  snapshot->set_over(is_refusing);
  return true;
}

// Writes the snapshot unless it has failed or was skipped. If it is not written, its changes wait for the next one.
void Writer::commit(Snapshot& snapshot) {
  // First complete the changes of each node: add the bytes that it supplies only at the commit, and its uncommitted
  // rows.
  try {
    for (std::size_t i = 0; i < snapshot.nodes.size(); ++i) {
      snapshot.nodes[i].finish();
      if (snapshot.nodes[i].end_of_state) snapshot.nodes[i].state.bytes += snapshot.nodes[i].end_of_state();
      if (!uncommitted_.empty()) snapshot.nodes[i].add_earlier(uncommitted_[i]);
    }
  } catch (const std::bad_alloc&) {
    // The changes are incomplete, so every later snapshot would be wrong.
    snapshot.nodes.clear();
    uncommitted_.clear();
    const auto error = std::make_exception_ptr(
        Unavailable("cannot write a snapshot: the program is out of memory. Restart it with more"));
    snapshot.fail(error);
    const MutexLock lock(mutex_);
    if (!refusal_) refusal_ = error;
  }
  uncommitted_.clear();
  if (const Snapshot::Result result = snapshot.result(); !result.error && result.skipped.empty()) {
    try {
      amendable_.clear();
      // write() returns false if nothing has changed. Only real progress ends the suspicion of a crash loop.
      if (store_->write(header_, snapshot)) crash_detector_->clear();
      note_saved(snapshot);
      if (std::ranges::any_of(snapshot.nodes, [](const NodeChanges& node) { return node.amend != nullptr; }))
        amendable_.swap(snapshot.nodes);
      snapshot.nodes.clear();
      // An amendment changes no row, so their memory can be freed.
      for (NodeChanges& node : amendable_) {
        node.rows = std::vector<RowChange>();
        std::string().swap(node.values.bytes);
      }
    } catch (...) {
      snapshot.fail(std::current_exception());
    }
  }
  uncommitted_ = std::move(snapshot.nodes);
}

// A failure is only a warning, because the state is valid without the amendments.
void Writer::write_amendments() try {
  Snapshot again(0, 0, 0, {});
  const MutexLock lock(store_mutex_);
  again.nodes.swap(amendable_);
  bool has_changed = false;
  for (NodeChanges& node : again.nodes) {
    node.before_commit = nullptr;
    has_changed = (node.amend && node.amend(node.state.bytes)) || has_changed;
  }
  if (has_changed) store_->write(header_, again);
} catch (const std::exception& error) {
  log(LogLevel::kWarning, "persist", std::string("cannot note that the last rows have arrived: ") + error.what());
}

// Runs the nodes' after_commit() functions, tells the lease, and updates the figures.
void Writer::note_saved(const Snapshot& snapshot) {
  std::uint64_t bytes = 0;
  for (const NodeChanges& node : snapshot.nodes) {
    // The last node has the counts of rows, which are no state of the program.
    if (&node == &snapshot.nodes.back()) break;
    bytes += node.state.bytes.size() + node.recorded.bytes.size() + node.values.bytes.size();
    if (node.after_commit) node.after_commit();
  }
  if (const auto lease = store_->lease()) lease->note_saved();
  const std::uint64_t file_bytes = store_->size();
  UniqueLock lock(mutex_);
  const bool has_recovered = !refusal_ && !std::exchange(figures_.problem, "").empty();
  ++figures_.saved;
  figures_.duration_ns = nanoseconds_since(snapshot.began);
  figures_.bytes = bytes;
  figures_.file_bytes = file_bytes;
  add_recent(figures_, {snapshot.began, figures_.duration_ns, bytes});
  figures_.began = snapshot.began;
  lock.unlock();
  if (has_recovered) log(LogLevel::kInfo, "persist", "snapshots work again");
}

}  // namespace penstock::detail
