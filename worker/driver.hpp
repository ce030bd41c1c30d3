// Connects the core with the threads that run tasks, the connection to the scheduler and the stored values. One mutex
// protects the core, the next task of each thread and the outgoing messages. Does not use gRPC or protobuf.
//
// Sending: outcomes are collected in one outgoing batch. A thread that adds to it while nothing is being written calls
// Outbox::pump(). The outbox calls take(), writes the batch, and repeats this until take() returns kNothing. So there
// is at most one write at a time.
//
// While more tasks are queued than outcomes are collected, outcomes of short tasks wait for more of them, for at most
// proto_limits::kLongestHold, or longer with a long queue. A thread without another task sends at once.
//
// The outgoing batch is limited by the scheduler, which sends no further task for an outcome that it has not read.
//
// Thread-safe. A thread that never returns from a user's function may outlive the worker, and keeps its driver alive.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/functional/function_ref.h"

#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/task_snapshots.hpp"
#include "worker/batches.hpp"
#include "worker/core/core.hpp"
#include "worker/output/task_output.hpp"
#include "worker/plan.hpp"
#include "worker/stop_requests.hpp"
#include "worker/task_snapshots.hpp"
#include "worker/values/value_store.hpp"

namespace penstock::worker {

class Driver;

// Serves this_task::save(), restore() and progress() for the tasks of one thread.
class JobSnapshots final : public detail::TaskSnapshots {
 public:
  // Prepares for a task. `received` is the snapshot from which it continues, or empty.
  void begin(Driver& driver, std::uint32_t thread, const absl::Cord& received);

  bool is_due() override;
  void save(const std::string& type, std::string state) override;
  std::optional<std::string> restore(const std::string& type, const void* place) override;
  void begin_next_input() override;

 private:
  Driver* driver_ = nullptr;
  std::uint32_t thread_ = 0;
  SavingLoops loops_;
};

// A task for a thread. Valid until the thread calls next().
struct Job {
  TaskId task{};
  std::uint32_t attempt = 0;
  absl::Cord input;
  absl::Cord kept;  // a serialised KeptInputs: the parts of the input that workers store
  ClientId client{};
  std::shared_ptr<const RunnablePlan> plan;
  std::stop_source stop;  // asks the task to stop; the driver can use it at any time
  // When the thread started the task, as the count of its time point. 0: not yet.
  mutable std::atomic<std::chrono::steady_clock::rep> begun{0};
  mutable detail::StageMeter meter;  // belongs to the thread while it runs the job
  mutable RunningBatch batch;
  AllocationPtr resources;
  Account account;
  std::uint64_t output_session = 0;  // as in OutputQueue
  mutable TaskOutput output;
  mutable ValueRemarks remarks;  // the thread sets them
  bool divisible = false;        // as in TaskArrived
  mutable JobSnapshots snapshots;
};

// The contents of one message from the scheduler.
struct Inbound {
  struct Plan {
    PlanId plan{};
    std::shared_ptr<const RunnablePlan> runnable;
  };
  std::vector<Plan> plans;
  std::vector<TaskArrived> tasks;
  std::vector<TaskId> cancels;
  bool are_copies = false;  // as in TasksCancelled
  std::vector<PlanId> forgotten;
  std::vector<ValueName> freed;        // stored values that are no longer needed
  std::vector<ClientId> gone_clients;  // clients that have disconnected, so their values are no longer needed
  std::vector<InputSkipped> skips;
  std::uint64_t clock = 0;  // as in SchedulerHeard
  ResultsUploaded uploaded;
  ResultsUnpinned unpinned;

  void clear();
};

struct Usage {
  std::uint64_t memory = 0;  // resident bytes
  double cpu = 0;            // CPU cores in use
  std::uint64_t values = 0;  // how many it stores
};

struct RunningTask {
  TaskId task{};
  std::uint32_t attempt = 0;
  std::uint32_t run_slot = 0;  // as in SendDone
  Duration run{};              // until now
  double progress = 0;         // from 0 to 1
};

struct TaskSnapshot {
  TaskId task{};
  std::uint32_t attempt = 0;
  std::string state;
};

struct Status {
  Usage usage;
  std::uint32_t running = 0;
  std::uint32_t queued = 0;
  std::vector<RunningTask> tasks = {};  // the longest first
  std::string output = {};              // the last lines of the worker's output; empty: unchanged
};

// The work of a plan's stages since the previous report.
struct PlanFigures {
  PlanId plan{};
  std::vector<detail::StageFigures> stages;
};

// The contents of one message to the scheduler.
struct Outbound {
  std::vector<SendDone> done;
  std::vector<SendWaits> waits;
  std::vector<TaskId> returned;
  std::optional<Status> status;
  std::vector<PlanFigures> figures;  // sent only together with something else
  bool leaving = false;
  std::optional<Abandoned> abandoned;  // if it has changed
  std::vector<PrintedLines> output;    // sent only together with something else
  std::vector<TaskSnapshot> snapshots;

  bool empty() const {
    return done.empty() && waits.empty() && returned.empty() && !status && !leaving && !abandoned && snapshots.empty();
  }
  void clear();
};

// The sending side of a session. Any thread can call pump(), without holding a lock. After a call, the next one comes
// only when take() has returned kNothing.
class Outbox {
 public:
  virtual ~Outbox() = default;
  virtual void pump() = 0;
  // Calls Driver::check_time() by this time, because a deadline has moved forward. The caller holds the driver's lock.
  virtual void look_at_the_time(TimePoint at) = 0;
  // Calls Driver::flush() after this time, because outcomes wait for more of them. The caller holds
  // the driver's lock.
  virtual void remind(Duration after) = 0;
  // May handle messages on the calling thread until is_done(). Without `may_sleep`, it does so only while they follow
  // each other closely. The caller holds no lock.
  virtual void read_until(bool /*may_sleep*/, absl::FunctionRef<bool()> /*is_done*/) {}
  // Makes the thread in read_until() call is_done() again. The caller holds the driver's lock.
  virtual void wake_reader() {}
  // A thread goes to sleep without read_until(). The caller holds the driver's lock.
  virtual void stop_reading() {}
};

enum class Take {
  kBatch,     // write the batch, then call take() again
  kNothing,   // pump() will be called when there is more
  kFinished,  // the worker has left and everything is sent, so end the session
};

class Driver {
 public:
  // Stores results in `values`, and clears them when a session ends. If the worker `is_replaceable`, an unwanted task
  // must stop within its grace period too. Another worker would be gone for good.
  explicit Driver(const CoreOptions& options,
                  std::shared_ptr<ValueStore> values = std::make_shared<ValueStore>(ValueStoreLimits{}),
                  bool is_replaceable = false);

  const std::shared_ptr<ValueStore>& values() const { return values_; }

  OutputQueue& output_queue() { return printed_; }

  // ---- for the connection ----

  // Returns the tasks of earlier sessions that still run, for the first message of the next one.
  Abandoned greet();
  // A session begins. The connection calls pump() first, when it can write.
  void connected(std::shared_ptr<Outbox> outbox);
  // The session has ended. Asks running tasks to stop, because their outcomes are no longer needed.
  void disconnected();
  // Moves the payloads out of `inbound`, which can be reused.
  void arrived(Inbound& inbound);
  // Fills `out`, which must be empty, with about `max_bytes` at most.
  Take take(Outbound& out, std::size_t max_bytes);
  // Sends the outcomes that wait for more of them. Returns false if there were none since the last call.
  bool flush();
  // Sends a status with the next batch, as a heartbeat. `output` has the last lines of the worker's output.
  void report(const Usage& usage, std::string output = {});

  // Asks tasks to stop that have exceeded their timeout. If a task has not returned after its grace period either,
  // reports it as failed. Moves the tasks that slow ones hold up. Returns when to call this function again, or TimePoint::max().
  using TimePoint = worker::TimePoint;
  TimePoint check_time(TimePoint now);
  // Returns whether it was asked to leave, and has ended all tasks.
  bool has_left() const;
  // Returns whether no thread has a task.
  bool is_idle() const;
  // Returns whether one thread, or every thread, still runs a task that was reported as failed.
  bool has_lost_a_thread() const;
  bool has_lost_all_threads() const;
  // Returns whether give_up_running_tasks() is the reason.
  bool is_trapped() const { return is_trapped_; }
  // Names the last of these tasks by its functions.
  std::string last_lost_task() const;

  // ---- for the threads ----

  // Starts the timeout of a task with stored inputs, after they have been read. Other timeouts start with the task.
  void begins(std::uint32_t thread);
  // Pause and resume the timeout for a TaskSetup, which has a limit of its own.
  void begins_setup(std::uint32_t thread, const std::string& what);
  void ends_setup(std::uint32_t thread);
  // Blocks until the thread has its first task. Returns null if the thread should end.
  const Job* first(std::uint32_t thread);
  // Takes the outcome of the thread's task and returns the next task. Blocks while there is none. Returns null if the
  // thread should end. `lines` are the last ones that the task has printed, in case it has timed out.
  const Job* next(std::uint32_t thread, Result&& result, Duration run, std::string lines = {});
  // The thread's task waits for other tasks and gives its run slot to another one. If that needs one more thread, first
  // calls start(N), which must start a thread that calls first(N). N can be the number of a thread that has ended.
  // Throws Error if too many tasks wait, and passes on the exceptions of start(). Then nothing has changed.
  void waits(ThreadWaits event, absl::FunctionRef<void(std::uint32_t)> start);
  // The thread's task has finished waiting. Blocks until it has a run slot. A task that was asked to stop continues
  // without one.
  void wants_on(std::uint32_t thread);

  // These serve JobSnapshots. A snapshot needs a task of its own, so the first one divides a batch if one is due.
  bool is_snapshot_due(std::uint32_t thread);
  void send_snapshot(std::uint32_t thread, std::string snapshot);

  // Fails the task of the calling thread, which cannot continue. Another thread fails all running tasks, because any of them may
  // have started it. Their threads count as lost.
  void give_up_running_tasks(const Failure& failure);

  // ---- for the owner ----

  // Returns queued tasks to the scheduler and lets running tasks finish. Does not block.
  void leave(bool is_stuck = false);
  // Asks running tasks to stop. From now on, first() and next() return null.
  void stop();
  Snapshot snapshot() const;
  // Returns whether the worker is leaving, so that values should not be stored here any more.
  bool leaving() const { return leaving_; }

 private:
  // Aligned so that no two threads share a cache line.
  struct alignas(64) Slot {
    Job job;
    bool assigned = false;                   // the thread should run `job`
    bool asleep = false;                     // the thread waits in `wake`
    bool reads = false;                      // the thread is in Outbox::read_until()
    bool unwanted = false;                   // the result of the job is not needed
    bool outlives_session = false;           // the job belongs to an earlier session, which had other ids for plans
    bool timed_out = false;                  // the task was asked to stop because of its timeout
    bool stopping = false;                   // the task was asked to stop, or will be
    bool orphaned = false;                   // its client or its session is gone
    bool lost = false;                       // the task was reported as failed but still runs
    bool waits = false;                      // the task has no run slot
    TimePoint due = TimePoint::max();        // the next deadline for check_time()
    TimePoint grace_end = TimePoint::max();  // of an unwanted task
    std::string setup;                       // the name of the TaskSetup that is running, or that has timed out
    Duration time_left{};                    // of the task's timeout, during a TaskSetup
    std::optional<TimePoint> saves_at;       // when the next snapshot is due; empty until the task calls save()
    std::condition_variable wake;
  };

  // A critical section: handles events, then unlocks the mutex, wakes threads and sends messages.
  class Round;

  void apply(Round& round, Execute& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, GoOn& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, DropPlan& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, SendDone& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, SendWaits& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, SendReturned& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, SendLeaving& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, SendStatus& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, Left& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, SkipInput& action) PENSTOCK_REQUIRES(mutex_);
  void apply(Round& round, Divide& action) PENSTOCK_REQUIRES(mutex_);
  void drop_snapshot_of(TaskId task) PENSTOCK_REQUIRES(mutex_);
  void take_snapshots(Outbound& out, std::size_t max_bytes) PENSTOCK_REQUIRES(mutex_);
  static void ask_for_snapshot(Slot& slot);
  static TimePoint watch_snapshots(Slot& slot, TimePoint now);
  void follow_core() PENSTOCK_REQUIRES(mutex_);
  void check_time_at(TimePoint at) PENSTOCK_REQUIRES(mutex_);
  void begin_grace(Slot& slot) PENSTOCK_REQUIRES(mutex_);
  void orphan(Slot& slot, std::vector<std::stop_source>& to_stop) PENSTOCK_REQUIRES(mutex_);
  Abandoned abandoned() const PENSTOCK_REQUIRES(mutex_);
  bool is_overdue(std::uint32_t thread, TimePoint now, std::vector<std::stop_source>& to_stop)
      PENSTOCK_REQUIRES(mutex_);
  void disown(const Inbound& inbound, std::vector<std::stop_source>& to_stop) PENSTOCK_REQUIRES(mutex_);
  static void disown(Slot& slot, std::vector<std::stop_source>& to_stop);
  void watch_time(Slot& slot, Duration timeout) PENSTOCK_REQUIRES(mutex_);
  Duration longest_hold(Duration run) const PENSTOCK_REQUIRES(mutex_);
  bool may_hold(Duration run) const PENSTOCK_REQUIRES(mutex_);
  void measured(const Job& job) PENSTOCK_REQUIRES(mutex_);
  void add_figures(Outbound& out) PENSTOCK_REQUIRES(mutex_);
  std::vector<RunningTask> long_tasks(const std::vector<SendStatus::Task>& running) const PENSTOCK_REQUIRES(mutex_);
  const Job* await(std::uint32_t thread, detail::UniqueLock& lock, bool may_read = false) PENSTOCK_REQUIRES(mutex_);
  void read_own_task(Slot& slot, detail::UniqueLock& lock) PENSTOCK_REQUIRES(mutex_);

  const std::shared_ptr<ValueStore> values_;
  const bool is_replaceable_;
  mutable detail::Mutex mutex_;
  Core core_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<Action> actions_ PENSTOCK_GUARDED_BY(mutex_);  // empty between rounds
  const std::size_t run_slots_;                              // tasks that run at the same time
  std::deque<Slot> slots_ PENSTOCK_GUARDED_BY(mutex_);       // by thread; a deque, so that slots do not move
  std::unordered_map<PlanId, std::shared_ptr<const RunnablePlan>> plans_ PENSTOCK_GUARDED_BY(mutex_);
  Outbound outbound_ PENSTOCK_GUARDED_BY(mutex_);
  std::size_t outbound_bytes_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  Usage usage_ PENSTOCK_GUARDED_BY(mutex_);
  std::string output_ PENSTOCK_GUARDED_BY(mutex_);                                         // the last lines
  bool output_is_sent_ PENSTOCK_GUARDED_BY(mutex_) = true;                                 // in this session
  std::vector<std::shared_ptr<const RunnablePlan>> measured_ PENSTOCK_GUARDED_BY(mutex_);  // plans with unsent figures
  TimePoint figures_sent_ PENSTOCK_GUARDED_BY(mutex_){};
  std::shared_ptr<Outbox> outbox_ PENSTOCK_GUARDED_BY(mutex_);  // of the current session
  bool writing_ PENSTOCK_GUARDED_BY(mutex_) = false;  // a batch is being written, or the session cannot write yet
  bool held_ PENSTOCK_GUARDED_BY(mutex_) = false;     // outcomes wait for more of them since the last flush()
  bool left_ PENSTOCK_GUARDED_BY(mutex_) = false;
  // While it is set, the worker has left but stays connected, so that clients can fetch the results that it stores.
  std::optional<TimePoint> hand_over_end_ PENSTOCK_GUARDED_BY(mutex_);
  bool stopped_ PENSTOCK_GUARDED_BY(mutex_) = false;
  TimePoint next_check_ PENSTOCK_GUARDED_BY(mutex_) = TimePoint::max();
  std::size_t lost_threads_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  std::string last_lost_task_ PENSTOCK_GUARDED_BY(mutex_);
  AbandonedCounts told_abandoned_ PENSTOCK_GUARDED_BY(mutex_);  // in this session, or in the greeting of the next one
  OutputQueue printed_;
  StopRequests stop_requests_;
  std::atomic<bool> leaving_{false};
  std::atomic<bool> is_trapped_{false};
};

}  // namespace penstock::worker
