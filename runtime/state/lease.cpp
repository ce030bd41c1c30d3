// Tracks whether this copy of a program may still write output, and makes sinks wait or fail while it may not.
#include "runtime/state/lease.hpp"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <utility>

#include "penstock/error.hpp"
#include "runtime/loop/turn.hpp"

namespace penstock::detail {

// doubt() closes the socket.
Lease::~Lease() { doubt(""); }

std::chrono::nanoseconds Lease::now() { return LoopTurn::now(); }

bool Lease::is_certain() const {
  // poll() returns at once, and reports an event only if the connection was closed or has failed.
  pollfd closed{socket_, POLLRDHUP, 0};
  return ::poll(&closed, 1, 0) <= 0 && is_held();
}

void Lease::confirm() const {
  const MutexLock lock(mutex_);
  if (!loss_.empty()) throw Error(loss_);
  if (!is_certain())
    throw Unavailable("PostgreSQL has not confirmed that this instance still runs '" + report_.name + "'");
}

bool Lease::wait() const {
  UniqueLock lock(mutex_);
  changed_.wait(lock.native(), [this]() PENSTOCK_REQUIRES(mutex_) { return !loss_.empty() || is_certain(); });
  return loss_.empty();
}

std::string Lease::loss() const {
  const MutexLock lock(mutex_);
  return loss_;
}

std::exception_ptr Lease::error() const {
  const MutexLock lock(mutex_);
  return is_resharded_ ? std::make_exception_ptr(ShardReplaced(loss_)) : std::make_exception_ptr(Unavailable(loss_));
}

std::string Lease::problem() const {
  const MutexLock lock(mutex_);
  if (!loss_.empty() || is_held()) return loss_;
  return "the output waits for PostgreSQL: " + (doubt_.empty() ? "the server does not answer" : doubt_);
}

CopiesReport Lease::report() const {
  const MutexLock lock(mutex_);
  return report_;
}

void Lease::when_lost(std::function<void()> notice) {
  const MutexLock lock(mutex_);
  when_lost_.swap(notice);
}

// The lease keeps its own descriptor, because that of the store may be closed and used again at any time.
void Lease::attach(int socket) {
  // Close the previous socket. The lease is then in doubt until the next renew().
  doubt("");
  const MutexLock lock(mutex_);
  // The copy must not take the number of a closed standard stream.
  socket_ = ::fcntl(socket, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
}

void Lease::renew(std::chrono::nanoseconds until) {
  const MutexLock lock(mutex_);
  if (loss_.empty()) until_ = until;
  changed_.notify_all();
}

void Lease::doubt(const std::string& why) {
  const MutexLock lock(mutex_);
  until_ = std::chrono::nanoseconds::zero();
  if (socket_ >= 0) ::close(std::exchange(socket_, -1));
  doubt_ = why;
}

void Lease::lose(const std::string& why, bool is_resharded) {
  doubt(why);
  UniqueLock lock(mutex_);
  if (loss_.empty()) {
    loss_ = why;
    is_resharded_ = is_resharded;
  }
  changed_.notify_all();
  const std::function<void()> notice = when_lost_;
  lock.unlock();
  if (notice) notice();
}

void Lease::set_report(CopiesReport report) {
  const MutexLock lock(mutex_);
  report_ = std::move(report);
}

}  // namespace penstock::detail
