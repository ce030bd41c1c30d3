#include "worker/supervisor/child_process.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "runtime/spawn.hpp"

namespace penstock::worker {
namespace {

// Returns a descriptor from which `bytes` can be read, or -1.
int open_input(const std::string& bytes) {
  if (bytes.empty()) return open("/dev/null", O_RDONLY | O_CLOEXEC);
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return -1;
  fcntl(ends[1], F_SETFL, O_NONBLOCK);
  [[maybe_unused]] const ssize_t written = write(ends[1], bytes.data(), bytes.size());
  close(ends[1]);
  return ends[0];
}

}  // namespace

std::string Death::in_words() const {
  if (signal == 0 && exit_code < 0) return "unknown cause";
  if (signal == 0) return absl::StrCat("exit code ", exit_code);
  return detail::signal_in_words(signal);
}

absl::StatusOr<ChildProcess> ChildProcess::spawn(const Spawn& spawn) {
  const int input_fd = open_input(spawn.input);
  if (input_fd < 0) return absl::ErrnoToStatus(errno, "pipe");
  const absl::Cleanup close_input = [input_fd] { close(input_fd); };
  int pipe_fds[2];
  if (pipe2(pipe_fds, O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "pipe");
  const std::string& title = spawn.title.empty() ? spawn.program : spawn.title;
  std::optional<Surroundings> current;
  const Surroundings& surroundings = spawn.surroundings != nullptr ? *spawn.surroundings : current.emplace();
  detail::SpawnRequest request{
      .program = spawn.program,
      .arguments = {title},
      .environment = detail::with_variables(surroundings.variables(), spawn.variables),
      .descriptors = {{input_fd, STDIN_FILENO}, {pipe_fds[1], STDOUT_FILENO}, {pipe_fds[1], STDERR_FILENO}},
      .has_own_session = spawn.without_terminal,
      .folder = surroundings.folder_fd()};
  request.arguments.insert(request.arguments.end(), spawn.args.begin(), spawn.args.end());
  for (const int fd : spawn.inherited_fds) {
    if (fd >= 0) request.descriptors.emplace_back(fd, fd);
  }
  pid_t pid = 0;
  const int error = detail::spawn(std::move(request), pid);
  close(pipe_fds[1]);
  if (error != 0) {
    close(pipe_fds[0]);
    return absl::ErrnoToStatus(error, absl::StrCat("cannot start ", title));
  }
  fcntl(pipe_fds[0], F_SETFL, O_NONBLOCK);
  return ChildProcess(pid, pipe_fds[0]);
}

ChildProcess::ChildProcess(pid_t pid, int output_fd)
    : pid_(pid), pidfd_(detail::open_pidfd(pid)), output_fd_(output_fd) {}

ChildProcess::ChildProcess(ChildProcess&& other) noexcept
    : pid_(std::exchange(other.pid_, 0)),
      pidfd_(std::exchange(other.pidfd_, -1)),
      output_fd_(std::exchange(other.output_fd_, -1)),
      death_(other.death_) {}

ChildProcess::~ChildProcess() {
  if (pid_ != 0 && !death_) {
    kill_group();
    siginfo_t info{};
    waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | (send(SIGKILL) ? 0 : WNOHANG));
  }
  if (pidfd_ >= 0) close(pidfd_);
  if (output_fd_ >= 0) close(output_fd_);
}

bool ChildProcess::read_output(LineTail& tail) {
  std::array<char, 16 * 1024> buffer;
  constexpr int kMaxReads = 64;  // a child that writes without a pause must not block the caller
  bool has_read = false;
  for (int reads = 0; output_fd_ >= 0 && reads < kMaxReads; ++reads) {
    const ssize_t size = read(output_fd_, buffer.data(), buffer.size());
    if (size > 0) {
      tail.feed({buffer.data(), static_cast<std::size_t>(size)});
      has_read = true;
    } else if (size == 0) {
      close(std::exchange(output_fd_, -1));
    } else if (errno != EINTR) {
      break;
    }
  }
  return has_read;
}

std::optional<Death> ChildProcess::try_wait() {
  if (death_) return death_;
  const auto id = static_cast<id_t>(pid_);
  siginfo_t info{};
  if (waitid(P_PID, id, &info, WEXITED | WNOHANG | WNOWAIT) != 0) {
    // This program ignores SIGCHLD or reaps all children, so the exit status is lost.
    if (errno == ECHILD) death_ = Death{};
    return death_;
  }
  if (info.si_pid == 0) return std::nullopt;
  // Kills the processes that the child started, while its process id still identifies their group.
  kill_group();
  waitid(P_PID, id, &info, WEXITED);
  death_ = info.si_code == CLD_EXITED ? Death{info.si_status, 0} : Death{-1, info.si_status};
  return death_;
}

bool ChildProcess::send(int signal) const { return death_ || kill(pid_, signal) == 0 || errno != EPERM; }

void ChildProcess::kill_group(int signal) const {
  if (!death_) kill(-pid_, signal);
}

}  // namespace penstock::worker
