#include "runtime/child_process.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "runtime/spawn.hpp"

namespace penstock::detail {
namespace {

[[noreturn]] void fail_to_start(int reason) { throw std::system_error(reason, std::generic_category()); }

std::string status_text(int status) {
  if (WIFSIGNALED(status)) return "was ended by " + signal_in_words(WTERMSIG(status));
  if (WEXITSTATUS(status) == 0) return "";
  return "exited with status " + std::to_string(WEXITSTATUS(status));
}

// Returns 0 or the number of the error.
int spawn_command(const ChildCommand& command, int output, pid_t& child) {
  const auto& directory = command.working_directory;
  const int folder = directory ? ::open(directory->c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
  if (directory && folder < 0) return errno;
  const int reason = spawn({.program = command.arguments.front(),
                            .arguments = command.arguments,
                            .environment = with_variables(own_environment(), command.environment),
                            .descriptors = {{command.input, STDIN_FILENO}, {output, command.output}},
                            .closes_others = true,
                            .searches_path = true,
                            .folder = folder},
                           child);
  if (directory) ::close(folder);
  return reason;
}

}  // namespace

std::string ChildCommand::text() const { return "'" + arguments.front() + "'"; }

// Delegates to the default constructor, so that the destructor cleans up if this one throws.
ChildProcess::ChildProcess(const ChildCommand& command) : ChildProcess() {
  int pipe[2];
  if (::pipe2(pipe, O_CLOEXEC) != 0) fail_to_start(errno);
  output_ = pipe[0];
  const int reason = spawn_command(command, pipe[1], pid_);
  ::close(pipe[1]);
  if (reason != 0) fail_to_start(reason);
  ::fcntl(output_, F_SETFL, O_NONBLOCK);
  if (!command.kill_after) return;
  // At once, because another part of the program may reap the child.
  exit_ = open_pidfd(pid_);
  if (exit_ < 0) watch_exit();
  guard_.emplace(pid_, *command.kill_after);
}

void ChildProcess::watch_exit() {
  exit_event_ = ::eventfd(0, EFD_CLOEXEC);
  if (exit_event_ >= 0) exit_ = ::fcntl(exit_event_, F_DUPFD_CLOEXEC, 0);
  if (exit_ < 0) fail_to_start(errno);
  exit_watch_ = std::thread([child = static_cast<id_t>(pid_), event = exit_event_] {
    siginfo_t exited{};
    while (::waitid(P_PID, child, &exited, WEXITED | WNOWAIT) != 0 && errno == EINTR) {
    }
    ::eventfd_write(event, 1);
  });
}

ChildProcess::~ChildProcess() {
  if (pid_ > 0) {
    signal_group(SIGKILL);
    reap();
  }
  if (output_ >= 0) ::close(output_);
  if (exit_ >= 0) ::close(exit_);
  if (exit_event_ >= 0) ::close(exit_event_);
}

bool ChildProcess::exits_by(std::chrono::steady_clock::time_point deadline) const {
  for (;; ::poll(nullptr, 0, 2)) {
    siginfo_t exited{};
    if (::waitid(P_PID, static_cast<id_t>(pid_), &exited, WEXITED | WNOHANG | WNOWAIT) != 0 || exited.si_pid != 0)
      return true;
    if (std::chrono::steady_clock::now() >= deadline) return false;
  }
}

void ChildProcess::signal_group(int signal) const { ::kill(-pid_, signal); }

std::string ChildProcess::reap() {
  guard_.reset();
  if (exit_watch_.joinable()) exit_watch_.join();  // first, because the number of the child may be reused afterwards
  const pid_t pid = std::exchange(pid_, -1);
  int status = 0;
  for (;;) {
    if (::waitpid(pid, &status, 0) == pid) return status_text(status);
    if (errno != EINTR) return kStatusLost;
  }
}

}  // namespace penstock::detail
