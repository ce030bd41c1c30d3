#include "worker/system/order_channel.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <utility>

namespace penstock::worker {
namespace {

using OrderLength = std::uint32_t;

// No scheduler sends longer orders, so a task must have written to the descriptor.
constexpr std::size_t kLongestOrders = std::size_t{16} << 20;

void close_if_open(int& fd) {
  if (fd >= 0) close(std::exchange(fd, -1));
}

}  // namespace

OrderReceiver::~OrderReceiver() {
  close_if_open(fd_);
  close_if_open(child_fd_);
}

int OrderReceiver::open() {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0) return -1;
  fd_ = ends[0];
  return child_fd_ = ends[1];
}

void OrderReceiver::close_end_of_child() { close_if_open(child_fd_); }

std::optional<std::string> OrderReceiver::take() {
  constexpr std::size_t kPieceBytes = std::size_t{64} << 10;
  std::array<char, kPieceBytes> piece{};
  const ssize_t size = read(fd_, piece.data(), piece.size());
  if (size > 0) arrived_.append(piece.data(), static_cast<std::size_t>(size));
  if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR) || arrived_.size() > kLongestOrders) {
    close_if_open(fd_);
  }
  std::optional<std::string> newest;
  for (OrderLength length = 0; arrived_.size() >= sizeof length;) {
    std::memcpy(&length, arrived_.data(), sizeof length);
    if (arrived_.size() - sizeof length < length) break;
    newest = arrived_.substr(sizeof length, length);
    arrived_.erase(0, sizeof length + length);
  }
  return newest;
}

std::shared_ptr<OrderSender> OrderSender::open(int fd) {
  int domain = 0;
  socklen_t size = sizeof domain;
  if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size) != 0 || domain != AF_UNIX) return nullptr;
  fcntl(fd, F_SETFD, FD_CLOEXEC);  // Programs that tasks start must not inherit it.
  return std::make_shared<OrderSender>(fd);
}

OrderSender::~OrderSender() { close(fd_); }

void OrderSender::send(std::string orders) {
  {
    const detail::MutexLock lock(mutex_);
    next_ = std::move(orders);
  }
  flush();
}

void OrderSender::flush() {
  const detail::MutexLock lock(mutex_);
  while (!unsent_.empty() || next_) {
    if (unsent_.empty() && next_) {
      const auto length = static_cast<OrderLength>(next_->size());
      unsent_.resize(sizeof length);
      std::memcpy(unsent_.data(), &length, sizeof length);
      unsent_ += *next_;
      next_.reset();
    }
    const ssize_t sent = ::send(fd_, unsent_.data(), unsent_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent <= 0) return;
    unsent_.erase(0, static_cast<std::size_t>(sent));
  }
}

}  // namespace penstock::worker
