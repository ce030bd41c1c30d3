#include "worker/supervisor/orphans.hpp"

#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "penstock/detail/fork.hpp"

namespace penstock::worker {
namespace {

// fork() copies only the calling thread. Without /proc, assumes that there is no other thread yet.
bool has_threads() {
  struct stat tasks {};
  constexpr nlink_t kOneThread = 3;
  return stat("/proc/self/task", &tasks) == 0 && tasks.st_nlink > kOneThread;
}

// Returns the exit code that a shell would report.
int exit_code(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status); }

[[noreturn]] void attend(pid_t program, const sigset_t& signals) {
  signal(SIGCHLD, SIG_DFL);  // a shell may ignore SIGCHLD, and then it never arrives
  while (true) {
    int status = 0;
    pid_t ended = 0;
    while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
      if (ended == program) _exit(exit_code(status));
    }
    if (ended < 0 && errno == ECHILD) _exit(1);  // SIGCHLD is ignored, so the exit status is lost
    siginfo_t info{};
    const int signal = sigwaitinfo(&signals, &info);
    // The terminal has already sent the signal to the program.
    if (signal > 0 && signal != SIGCHLD && info.si_code != SI_KERNEL) kill(program, signal);
  }
}

}  // namespace

void leave_orphans_to_parent() {
  if (getpid() != 1 || has_threads()) return;
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, &before);  // so that no signal is lost during the fork
  const pid_t program = detail::fork_as_same_program();
  if (program > 0) attend(program, all);
  sigprocmask(SIG_SETMASK, &before, nullptr);
}

}  // namespace penstock::worker
