// Turns the first SIGINT or SIGTERM into a call on an ordinary thread. The signal handler only writes to an eventfd,
// for which that thread waits.
#include "runtime/loop/interrupts.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <ctime>
#include <system_error>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

// Signals within this time count as one, because timeout(1) sends its signal to the program and then to its group.
constexpr std::int64_t kSameSignalMs = 100;

// The state that all Interrupts objects share with the signal handler, which uses only the atomic members.
struct InterruptState {
  Mutex mutex;
  int users PENSTOCK_GUARDED_BY(mutex) = 0;  // the number of Interrupts objects
  struct sigaction before_sigint {};
  struct sigaction before_sigterm {};
  std::atomic<int> fd{-1};      // readable after a signal; never closed, because a handler may still be running
  std::atomic<pid_t> owner{0};  // the process that has created `fd`, which a forked child has not
  std::atomic<int> first{0};    // the number of the first signal
  std::atomic<std::int64_t> first_ms{0};  // the time of the first signal; 0 before it
} interrupt_state;

// Ends the process as if the signal had no handler.
void die_of(int signal) {
  std::signal(signal, SIG_DFL);
  sigset_t only;
  sigemptyset(&only);
  sigaddset(&only, signal);
  pthread_sigmask(SIG_UNBLOCK, &only, nullptr);
  raise(signal);
  _exit(128 + signal);  // the first process of a container ignores the signal
}

// The signal handler. The first signal wakes the threads of all Interrupts objects, and a later one ends the process.
void note_interrupt(int signal) {
  InterruptState& state = interrupt_state;
  if (getpid() != state.owner) die_of(signal);  // a forked child
  const int saved = errno;
  timespec time{};
  clock_gettime(CLOCK_MONOTONIC, &time);
  const std::int64_t now = time.tv_sec * 1000 + time.tv_nsec / 1'000'000;
  if (std::int64_t earlier = 0; state.first_ms.compare_exchange_strong(earlier, now)) {
    state.first = signal;
    eventfd_write(state.fd, 1);
  } else if (now - earlier >= kSameSignalMs) {
    die_of(signal);
  }
  errno = saved;
}

int new_eventfd() {
  const int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (fd < 0) throw Error("run(): cannot wait for signals: " + std::generic_category().message(errno));
  return fd;
}

}  // namespace

Interrupts::Interrupts(std::function<void(int)> on_signal) {
  InterruptState& state = interrupt_state;
  const MutexLock lock(state.mutex);
  if (state.owner != getpid()) {
    state.fd = new_eventfd();
    state.owner = getpid();
  }
  over_fd_ = new_eventfd();
  // The first object forgets the signal of an earlier run, and installs the handler.
  if (state.users++ == 0) {
    eventfd_t old = 0;
    eventfd_read(state.fd, &old);
    state.first_ms = 0;
    struct sigaction action {};
    action.sa_handler = note_interrupt;
    action.sa_flags = SA_RESTART;
    sigaction(SIGINT, &action, &state.before_sigint);
    sigaction(SIGTERM, &action, &state.before_sigterm);
  }
  // The thread waits for a signal or for the destructor. It calls the function only if the destructor has not begun.
  thread_ = std::thread([over = over_fd_, on_signal = std::move(on_signal)] {
    std::array<pollfd, 2> wanted{{{interrupt_state.fd, POLLIN, 0}, {over, POLLIN, 0}}};
    while (poll(wanted.data(), wanted.size(), -1) <= 0) {
    }
    if (wanted[1].revents == 0) on_signal(interrupt_state.first);
  });
}

Interrupts::~Interrupts() {
  eventfd_write(over_fd_, 1);
  thread_.join();
  close(over_fd_);
  InterruptState& state = interrupt_state;
  const MutexLock lock(state.mutex);
  if (--state.users > 0) return;
  sigaction(SIGINT, &state.before_sigint, nullptr);
  sigaction(SIGTERM, &state.before_sigterm, nullptr);
}

}  // namespace penstock::detail
