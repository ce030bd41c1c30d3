// Keeps one worker process running: starts it, forwards its output, and restarts it when it dies. Also reports to the
// scheduler how it died: the signal or exit code, the tasks that were running, the stack of a crash, and the last
// lines of its output. If clients want processes of their own, it runs these too (own_processes.hpp).
//
// A thread of the supervisor is the parent of every child. Children are spawned instead of forked, because this process
// may use gRPC.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "proto/access/credentials.hpp"
#include "worker/supervisor/pinned_file.hpp"
#include "worker/supervisor/surroundings.hpp"
#include "worker/system/environment.hpp"

namespace penstock::worker {

struct SupervisorOptions {
  std::string program;            // its main() must call penstock::init(); kThisProgram: the program of this process
  std::string title{};            // a name that replaces its path in messages and in argv[0]
  std::vector<std::string> args;  // the program's arguments
  WorkerSettings settings{};
  proto_access::Credentials credentials{};  // replace `settings.access`; the child gets no other token

  unsigned workers_here = 1;                     // how many workers share the CPUs, including this one
  std::chrono::milliseconds first_pause{100};    // before a restart; doubles while children fail to connect
  std::chrono::milliseconds longest_pause{500};  // longer ones would keep a cluster down whose workers are often killed
  std::chrono::milliseconds long_life{1000};     // a child that lived this long resets the pause
  std::chrono::milliseconds quick_exit{2000};    // for a child that exits without calling penstock::init()
  int max_quick_exits = 5;                       // in a row; crashes by a signal do not count
  std::chrono::milliseconds report_timeout{1000};
  // For programs that may not be workers: if a child ends before it has called penstock::init(), or does not call it
  // within this time, it is not restarted. 0: the program is known to be a worker.
  std::chrono::milliseconds init_timeout{0};

  std::function<void()> on_end;  // called on the supervisor's thread, as its last action
  Variables variables{};         // further environment variables of the child
  bool has_gpu_units = false;    // the machine has, even if none of them is left for this worker

  // Keeps only the named units of this one of the machine's workers. `worker` counts from 0.
  void take_share_of_units(unsigned worker, unsigned workers);
};

struct SupervisorEnd {
  enum class Reason {
    kStopped,  // by request_stop(), or because the worker was retired
    kRefused,  // the worker cannot run tasks, and its log says why
    kGaveUp,   // the worker exits again and again, or cannot reach its scheduler
    kCannotStart,
  } reason = Reason::kStopped;
  std::string text;  // for people
};

// The program of a supervisor's children, and their surroundings, as they were when the supervisor was made.
struct PinnedProgram {
  explicit PinnedProgram(const SupervisorOptions& options)
      : file(options.program), libraries(options.settings.load.begin(), options.settings.load.end()) {}

  const Surroundings surroundings;
  const PinnedFile file;
  const std::vector<PinnedFile> libraries;
};

class OwnProcesses;

class Supervisor {
 public:
  explicit Supervisor(SupervisorOptions options);
  // For supervisors that run the very same program, such as an own process and its parent.
  Supervisor(SupervisorOptions options, std::shared_ptr<const PinnedProgram> program);
  // Stops the child and waits for its end.
  ~Supervisor();
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  void start();

  // Sends SIGTERM to the child, and SIGKILL after the grace period, or at once. A child that runs its destructors by
  // then gets kExitTimeout more. Does not block.
  void request_stop(bool at_once = false);
  // The same, but running tasks get no more time. Destructors still run.
  void request_stop_without_grace();
  // Stops the child and waits for its end.
  SupervisorEnd stop();
  // Blocks until the supervisor has ended, by itself or because of a stop.
  SupervisorEnd wait();
  std::optional<SupervisorEnd> wait_for(std::chrono::milliseconds timeout);

  const std::string& name() const { return options_.settings.name; }
  pid_t child() const { return child_; }  // the process id; 0 if there is none at the moment
  std::uint64_t starts() const { return starts_; }
  // Returns whether any child has reached the scheduler. The supervisor notices that within a second.
  bool was_connected() const { return was_connected_; }
  // Returns the names of its workers to which a debugger is attached.
  std::vector<std::string> debugged_workers() const;

 private:
  struct Life;  // the state of one child
  class Reporter;
  using Clock = std::chrono::steady_clock;

  void run();
  std::optional<SupervisorEnd> supervise_one();
  void watch(Life& life);
  void check_memory(Life& life);
  void check_init(Life& life);
  bool is_no_worker(const Life& life) const;
  std::string no_worker_text(const Life& life) const;
  void obey(Life& life);
  void kill_child(Life& life);
  bool is_distrusted(const Life& life) const;
  bool is_news(const Life& life) const;
  void bury(const Life& life);
  std::optional<SupervisorEnd> judge(const Life& life);
  void pause(const Life& life);
  void stop_own_processes();
  void report_giving_up(const SupervisorEnd& end);
  const std::string& program_name() const { return options_.title.empty() ? program_->file.name() : options_.title; }
  bool stopping() const { return stop_requested_; }

  SupervisorOptions options_;
  const std::shared_ptr<const PinnedProgram> program_;
  const std::unique_ptr<OwnProcesses> own_processes_;
  int stop_fd_;  // an eventfd that becomes readable with request_stop()
  std::atomic<bool> stop_requested_{false};
  std::atomic<bool> without_grace_{false};
  std::atomic<bool> at_once_{false};
  std::atomic<pid_t> child_{0};
  std::atomic<std::uint64_t> starts_{0};
  std::atomic<bool> was_connected_{false};

  // Used only by the supervisor's thread.
  std::unique_ptr<Reporter> reporter_;
  std::chrono::milliseconds next_pause_;
  int quick_exits_ = 0;
  std::string last_stack_;  // the log does not repeat it

  detail::Mutex mutex_;
  std::condition_variable ended_;
  std::optional<SupervisorEnd> end_ PENSTOCK_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace penstock::worker
