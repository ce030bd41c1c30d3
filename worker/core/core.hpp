// The logic of a worker as a state machine without I/O, clock or threads. The same events give the same actions.
//
//   Core core({.threads = 2});
//   std::vector<Action> out;
//   core.handle(TaskArrived{...}, now, out);   // appends to `out`
//
// Messages from outside never abort it: tasks of unknown plans fail, and unknown ids and outcomes for an earlier
// connection are counted and dropped.
//
// Queued tasks run in the order of their arrival, on any idle thread. A worker has as many run slots as it runs tasks
// at the same time. A task that waits for other tasks gives its run slot to another task, which needs one more thread.
// So there are as many threads as run slots and waiting tasks, and a few spare ones. Tasks that have finished waiting
// continue before queued tasks start. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "proto/peer_clock.hpp"
#include "worker/core/action.hpp"
#include "worker/core/event.hpp"
#include "worker/core/types.hpp"

namespace penstock::worker {

struct Counters {
  std::uint64_t done = 0;              // outcomes that were passed to the driver
  std::uint64_t returned = 0;          // tasks that were given back without being run
  std::uint64_t cancelled = 0;         // tasks that were cancelled before they started
  std::uint64_t dropped_tasks = 0;     // tasks that were queued when the connection ended
  std::uint64_t dropped_outcomes = 0;  // outcomes for a connection that has ended
  std::uint64_t dropped_other = 0;     // other messages that were unknown or unexpected
};

struct Snapshot {
  bool connected = false;
  bool leaving = false;
  bool left = false;
  std::uint32_t running = 0;  // run slots in use, including those of an earlier connection
  std::uint32_t waiting = 0;  // tasks that wait for other tasks or for a run slot
  std::size_t queued = 0;
  std::size_t plans = 0;
  Counters counters;
  std::size_t followers = 0;
  std::size_t results = 0;  // that are pinned
};

class Core {
 public:
  explicit Core(const CoreOptions& options);

  // Handles one event and moves the payloads out of it.
  void handle(Event&& event, TimePoint now, std::vector<Action>& out);

  TimePoint next_tick() const { return next_tick_; }  // TimePoint::max(): it needs none
  AbandonedCounts abandoned_counts() const { return {abandoned_run_slots_, abandoned_tasks_, cancels_}; }
  Abandoned abandoned(TimePoint now) const;
  // Returns whether a task that is needed has been running since before the task of this thread was abandoned. A restart
  // would have to wait for it anyway, and the other threads would be idle meanwhile.
  bool has_older_neighbour(std::uint32_t thread) const;

  std::size_t queued() const { return queue_.size(); }
  std::size_t followers() const { return followers_.size(); }
  // Returns whether one more thread is needed before another task can wait. Call add_thread() before the ThreadWaits.
  bool needs_thread_to_wait() const { return alive() <= options_.threads + waiting_; }
  bool may_wait() const { return waiting_ < kMaxWaitingTasks; }
  std::uint32_t next_thread()
      const;  // the number that add_thread() will return, possibly that of a thread that has ended
  std::uint32_t add_thread();
  // Returns whether an idle thread can end. Call remove_thread() for it.
  bool has_spare_thread() const { return alive() > options_.threads + waiting_ + kMaxSpareThreads; }
  void remove_thread(std::uint32_t thread);
  Snapshot snapshot() const;

  // Aborts with a message if the state is inconsistent. Visits everything, so only tests call it.
  void check_invariants() const;

 private:
  using Queued = TaskArrived;
  struct Running {
    TaskId task;
    std::uint32_t attempt;
    std::uint64_t epoch;   // the connection over which the task arrived
    bool overdue = false;  // its failure was already sent
    bool waits = false;    // it has no run slot
    std::uint32_t run_slot = 0;
    PlanId plan{};
    bool cancelled = false;
    Duration patience{};  // it is slow after this time without progress
    TimePoint slow_at{};
    bool divisible = false;
    std::size_t begun = 0;  // inputs of its batch
    TimePoint divide_at = TimePoint::max();
    ClientId client{};
    AllocationPtr resources = nullptr;
    TimePoint started{};
    TimePoint abandoned_at = TimePoint::max();
    std::uint64_t key = 0;  // as in TaskArrived
  };

  // A task that waits for the results of other tasks on this worker.
  struct Follower {
    Queued task;
    std::size_t missing;
  };
  struct PinnedResult {
    std::optional<absl::Cord> value;
    std::vector<TaskId> followers;  // they wait for the value; some may be cancelled
  };
  struct Plan {
    std::size_t queued = 0;  // queued tasks and followers that use the plan
    bool forgotten = false;  // removed when the last of these tasks has started
    bool fixed_batches = false;
    Duration last_run = Duration::max();
    Duration patience = kLongTask;  // for its tasks
  };
  using Actions = std::vector<Action>;

  void on(Connected&&, Actions& out);
  void on(Disconnected&&, Actions& out);
  void on(PlanArrived&& event, Actions& out);
  void on(PlanForgotten&& event, Actions& out);
  void on(TaskArrived&& event, Actions& out);
  void on(TasksCancelled&& event, Actions& out);
  void on(ThreadFinished&& event, Actions& out);
  void on(ThreadWaits&& event, Actions& out);
  void on(ThreadWantsOn&& event, Actions& out);
  void on(ThreadGoesOn&& event, Actions& out);
  void on(TaskOverdue&& event, Actions& out);
  void on(LeaveRequested&& event, Actions& out);
  void on(StatusDue&&, Actions& out);

  // ---- followers.cpp
  void on(ResultsUploaded&& event, Actions& out);
  void on(ResultsUnpinned&& event, Actions& out);
  bool follow(Queued& task, Actions& out);
  bool fill_gaps(Queued& task, Actions& out);
  std::vector<TaskId> pin(std::uint64_t key, const Result& result);
  void release_followers(const std::vector<TaskId>& followers, Duration run, Actions& out);

  // ---- slow_tasks.cpp
  void on(InputSkipped&& event, Actions& out);
  void on(BatchObserved&& event, Actions& out);
  void on(Tick&& event, Actions& out);
  void watch(Running& running, const Queued& task);
  void watch_queue(const Queued& added);
  void learn_patience(PlanId plan, Duration run);
  TimePoint return_time() const;

  // ---- abandoned.cpp
  bool is_abandoned(const Running& running) const { return !is_awaited(running) || running.cancelled; }
  void count_abandoned();

  void on(SchedulerHeard&& event, Actions&) { scheduler_clock_.observe(event.clock, now_); }
  void refuse(const Queued& task, std::string why, Actions& out);
  bool refuse_if_late(const Queued& task, Actions& out);

  std::size_t alive() const { return threads_.size() - ended_.size(); }
  bool has_too_much_queued(Duration run) const;
  bool is_awaited(const Running& running) const;
  void give_back(TaskId task, Actions& out);
  enum class Which : std::uint8_t { kMovable, kUnpinned, kAll };
  void return_queued(Actions& out, Which which);
  void execute(std::uint32_t thread, Queued&& task, Actions& out);
  std::uint32_t running() const { return options_.threads - static_cast<std::uint32_t>(free_run_slots_.size()); }
  void take_run_slot(Running& running);
  void use_run_slot(Actions& out);
  void go_on(std::uint32_t thread, Actions& out);
  void start_next(std::uint32_t thread, Actions& out);
  void unqueue(PlanId plan, Actions& out);
  void return_waiting(Actions& out);
  void leave_if_done(Actions& out);

  CoreOptions options_;
  TimePoint now_{};
  TimePoint next_tick_ = TimePoint::max();
  proto_clock::PeerClock scheduler_clock_;
  bool watches_queue_ = false;  // it may contain movable tasks
  bool may_have_abandoned_ = false;
  std::uint32_t abandoned_run_slots_ = 0;
  std::uint32_t abandoned_tasks_ = 0;
  std::uint64_t cancels_ = 0;  // in this session
  bool connected_ = false;
  bool leaving_ = false;
  bool stuck_ = false;
  bool threads_changed_ = false;  // a task has started or finished since the last heartbeat
  bool left_ = false;
  std::uint64_t epoch_ = 0;
  std::uint32_t awaited_ = 0;  // running tasks whose outcome the scheduler needs
  Duration last_run_{};        // of the task that finished last
  std::deque<Queued> queue_;
  std::unordered_map<TaskId, Follower> followers_;
  std::unordered_map<std::uint64_t, PinnedResult> results_;
  std::vector<std::optional<Running>> threads_;
  std::vector<std::uint32_t> free_run_slots_;
  std::uint32_t waiting_ = 0;          // threads whose task has no run slot
  std::deque<std::uint32_t> want_on_;  // waiting threads that want a run slot again
  std::vector<std::uint32_t> ended_;   // numbers of threads that have ended, for reuse
  std::vector<std::uint32_t> idle_;    // the thread that became idle last runs next, because its caches are warm
  std::unordered_map<PlanId, Plan> plans_;
  Counters counters_;
};

}  // namespace penstock::worker
