#include "worker/system/stop_signals.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>

#include <penstock/detail/check.hpp>

namespace penstock::worker {
namespace {

// Written before the handler is installed.
int signal_fd = -1;
pid_t signal_owner = 0;
struct sigaction before_sigterm {};
struct sigaction before_sigint {};
std::atomic<bool> has_signal{false};

// A forked child has this handler and the descriptor too. A fork handler could not change that in time, because the
// signal may arrive before it runs.
void note_signal(int signal) {
  const int saved = errno;
  if (getpid() == signal_owner) {
    has_signal = true;
    const std::uint64_t one = 1;
    [[maybe_unused]] const ssize_t written = write(signal_fd, &one, sizeof one);
  } else {
    sigaction(signal, signal == SIGTERM ? &before_sigterm : &before_sigint, nullptr);
    raise(signal);  // arrives when this handler returns
  }
  errno = saved;
}

int install() {
  signal_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE);
  PENSTOCK_CHECK(signal_fd >= 0);
  signal_owner = getpid();
  struct sigaction action {};
  action.sa_handler = note_signal;
  action.sa_flags = SA_RESTART;  // system calls in users' functions continue
  sigemptyset(&action.sa_mask);
  sigaction(SIGTERM, &action, &before_sigterm);
  sigaction(SIGINT, &action, &before_sigint);
  return signal_fd;
}

}  // namespace

int stop_signal_fd() {
  static const int fd = install();
  return fd;
}

bool has_got_stop_signal() { return has_signal; }

bool wait_for_stop_signal(std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  pollfd wanted{stop_signal_fd(), POLLIN, 0};
  while (true) {
    std::uint64_t one = 0;
    if (read(wanted.fd, &one, sizeof one) == sizeof one) return true;
    int left_ms = -1;
    if (timeout.count() >= 0) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
      if (left.count() <= 0) return false;
      left_ms = static_cast<int>(left.count());
    }
    poll(&wanted, 1, left_ms);
  }
}

}  // namespace penstock::worker
