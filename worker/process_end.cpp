// Ends a worker process safely. It halts the tasks before exit() destroys their objects, limits the time for
// destructors, and kills the process and its children if the supervisor dies.
#include "worker/process_end.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <spdlog/fmt/fmt.h>

#include "worker/crash/crash_handler.hpp"
#include "worker/log.hpp"
#include "worker/process.hpp"
#include "worker/task_threads.hpp"

namespace penstock::worker {
namespace {

using Clock = std::chrono::steady_clock;

// How often the guard looks at the time and at the supervisor.
constexpr std::chrono::milliseconds kGuardPeriod{200};

// The part of kExitTimeout for thread_local objects. If one of them hangs, the static objects are still destroyed.
constexpr std::chrono::seconds kThreadLocalTimeout{3};

// The time for writing the buffers of C's files, if the destructors do not run to their end.
constexpr std::chrono::microseconds kFlushTimeout{500'000};

// The state of the *guard*, the thread that watches the supervisor and the time limit of the exit. The guard takes no
// lock and allocates nothing, because a halted thread may hold any lock.
struct Guard {
  const pid_t process;
  const pid_t supervisor;
  const int output_fd;  // the pipe that the supervisor reads, or -1
  const std::shared_ptr<BlackBox> black_box;
  const std::string timeout_warning;
  const std::string supervisor_status;  // a path in /proc
  std::atomic<bool> is_exiting{false};
  // This value stays if a task calls exit(), because its code is unknown here. announce_exit() replaces it.
  std::atomic<int> exit_code{kExitCut};

  bool is_ordered(BlackBox::Order order) const { return black_box && black_box->is_ordered(order); }
};

constinit Guard* guard = nullptr;  // never destroyed

// Returns whether the supervisor may not signal this process, because its program has given up root.
bool is_out_of_reach() {
  // The supervisor writes an order only if it may not send the signal. Without an order, the user ids decide, by the
  // rule of kill(). They are read from the supervisor's status in /proc.
  if (guard->is_ordered(BlackBox::Order::kStop)) return true;
  const int file = open(guard->supervisor_status.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  std::array<char, 1024> status{};
  const ssize_t size = read(file, status.data(), status.size() - 1);
  close(file);
  char* ids = size > 0 ? std::strstr(status.data(), "\nUid:") : nullptr;
  if (ids == nullptr) return false;
  const auto real = std::strtoul(std::strchr(ids, ':') + 1, &ids, 10);
  const auto effective = std::strtoul(ids, nullptr, 10);
  return effective != 0 && real != getuid() && effective != getuid();
}

// Kills the processes that tasks have left behind, if the supervisor may not. Runs after the program's destructors.
[[gnu::destructor(101)]] void kill_rest_of_group() {
  if (guard == nullptr || getpid() != guard->process || !is_out_of_reach()) return;
  // This process leaves its group first, so that it survives the signal and keeps its exit code.
  if (setpgid(0, getpgid(guard->supervisor)) == 0) kill(-guard->process, SIGKILL);
}

[[noreturn]] void exit_at_once() {
  kill_rest_of_group();
  _exit(guard->exit_code);
}

// Writes the buffers of C's files as exit() does, but runs no destructors.
[[noreturn]] void flush_and_exit(std::string_view last_words = {}) {
  // The writes may block, so a timer ends the process after kFlushTimeout.
  std::signal(SIGALRM, [](int) { exit_at_once(); });
  sigset_t alarm;
  sigemptyset(&alarm);
  sigaddset(&alarm, SIGALRM);
  pthread_sigmask(SIG_UNBLOCK, &alarm, nullptr);
  const itimerval timer{{}, {0, kFlushTimeout.count()}};
  setitimer(ITIMER_REAL, &timer, nullptr);
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, last_words.data(), last_words.size());
  fcloseall();  // fflush(nullptr) would stop at the first file that a thread has locked
  exit_at_once();
}

// Returns a new descriptor, so that tasks may redirect the output. Returns -1 if the program has done that already.
int open_output_pipe() {
  struct stat out {};
  struct stat error {};
  const bool is_ours = fstat(STDOUT_FILENO, &out) == 0 && fstat(STDERR_FILENO, &error) == 0 && S_ISFIFO(out.st_mode) &&
                       out.st_ino == error.st_ino;
  return is_ours ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1) : -1;
}

// Waits up to `time` for the end of the supervisor. The pipe also shows that its program has called exec().
bool loses_supervisor(std::chrono::milliseconds time) {
  // A pipe reports POLLERR when its reader has closed it. poll() ignores the descriptor -1, and then only waits.
  pollfd output{guard->output_fd, 0, 0};
  if (poll(&output, 1, static_cast<int>(time.count())) > 0) {
    if ((output.revents & POLLERR) != 0) return true;
    std::this_thread::sleep_for(time);  // a task has closed the descriptor
  }
  return guard->supervisor != 0 && getppid() != guard->supervisor;
}

void kill_whole_group() {
  kill(-guard->process, SIGKILL);
  kill(guard->process, SIGKILL);  // a task may have moved the process to another group
}

// After the supervisor's end, a line of the log could end this process before the guard has killed its group.
void handle_broken_pipe(int) {
  if (getpid() == guard->process && loses_supervisor(std::chrono::milliseconds(0))) kill_whole_group();
  std::signal(SIGPIPE, SIG_DFL);
  raise(SIGPIPE);
}

// Replaces the kernel's signal for the death of the supervisor, which would kill only this process. SIGCONT lets the
// guard act even if the process is frozen.
void leave_killing_to_guard() {
  struct sigaction action {};
  if (sigaction(SIGPIPE, nullptr, &action) == 0 && action.sa_handler == SIG_DFL) {
    action.sa_handler = handle_broken_pipe;
    action.sa_flags = SA_RESETHAND;  // tells the MQTT connector that this is no handler of the program
    sigaction(SIGPIPE, &action, nullptr);
  }
  prctl(PR_SET_PDEATHSIG, SIGCONT);
}

// The loop of the guard. It obeys the supervisor's orders, and ends only when an exit has exceeded kExitTimeout.
void stand_guard() {
  bool has_passed_stop_on = false;
  for (Clock::time_point deadline = Clock::time_point::max(); Clock::now() < deadline;) {
    if (loses_supervisor(kGuardPeriod) || guard->is_ordered(BlackBox::Order::kKill)) kill_whole_group();
    if (guard->is_ordered(BlackBox::Order::kStop) && !std::exchange(has_passed_stop_on, true)) {
      kill(guard->process, SIGTERM);
    }
    if (guard->is_exiting && deadline == Clock::time_point::max()) deadline = Clock::now() + kExitTimeout;
  }
  flush_and_exit(guard->timeout_warning);
}

// Halts the other tasks when a task calls exit(). They would compute their results with objects that exit() has
// destroyed.
void prepare_exit_of_task() {
  // The first call starts the time limit, and records its thread, so that the supervisor blames the right task.
  if (!guard->is_exiting.exchange(true)) record_exit();
  if (halt_task_threads(Clock::now()) == Halted::kFailed) flush_and_exit();
}

// Handles exit() on a thread that a task has started. Static objects that tasks have created are destroyed before this
// runs.
void prepare_exit_of_other_thread() {
  if (getpid() == guard->process && !guard->is_exiting) prepare_exit_of_task();
}

}  // namespace

void guard_process(pid_t supervisor, std::shared_ptr<BlackBox> black_box) {
  if (black_box) black_box->promise_to_announce_exit();
  std::string warning;
  if (log().should_log(spdlog::level::warn)) {
    warning = fmt::format("penstock: the worker's destructors and atexit() functions did not finish within {} s\n",
                          kExitTimeout.count());
  }
  guard = new Guard{getpid(),
                    supervisor,
                    supervisor != 0 ? open_output_pipe() : -1,
                    std::move(black_box),
                    std::move(warning),
                    fmt::format("/proc/{}/status", supervisor)};
  on_exit_in_task(prepare_exit_of_task);
  std::atexit(prepare_exit_of_other_thread);
  std::thread(stand_guard).detach();
  if (guard->output_fd >= 0) leave_killing_to_guard();
}

void announce_exit(int code) {
  guard->exit_code = code;
  guard->is_exiting = true;
  if (guard->black_box) guard->black_box->announce_exit(code);
}

void exit_in_order(int code) {
  announce_exit(code);
  const Halted halted = halt_task_threads(Clock::now() + kThreadLocalTimeout);
  // The output is flushed first, because a destructor may crash. Other files are not, because a thread that waits for
  // input holds their lock.
  if (halted == Halted::kNone) std::fflush(stdout);
  if (halted != Halted::kFailed) std::exit(code);
  log().warn("the worker exits without running destructors, because a task cannot be halted");
  flush_and_exit();
}

}  // namespace penstock::worker
