// Offers a TCP port that accepts connections only once the workers are ready. A system such as Kubernetes connects to
// it (a probe) to check that.
#include "worker/system/ready_port.hpp"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "absl/status/status.h"

namespace penstock::worker {
namespace {

// This many connections may wait, and one call of answer() accepts at most as many.
constexpr int kMaxWaitingProbes = 64;

// Binds the socket to the port on all addresses. An IPv6 socket accepts IPv4 too.
int bind_everywhere(int fd, bool is_ipv6, std::uint16_t port) {
  const int yes = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);  // the probes of the previous process linger
  if (is_ipv6) {
    const int no = 0;
    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
    sockaddr_in6 address{};
    address.sin6_family = AF_INET6;
    address.sin6_port = htons(port);
    return bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address);
  }
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  return bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address);
}

}  // namespace

absl::StatusOr<std::unique_ptr<ReadyPort>> ReadyPort::reserve(std::uint16_t port) {
  const std::string failure = "cannot listen on port " + std::to_string(port);
  constexpr int kType = SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK;
  const int ipv6 = socket(AF_INET6, kType, 0);
  const int fd = ipv6 >= 0 ? ipv6 : socket(AF_INET, kType, 0);
  if (fd < 0) return absl::ErrnoToStatus(errno, failure);
  std::unique_ptr<ReadyPort> reserved(new ReadyPort(fd));
  if (bind_everywhere(fd, ipv6 >= 0, port) != 0) return absl::ErrnoToStatus(errno, failure);
  return reserved;
}

ReadyPort::~ReadyPort() { close(fd_); }

void ReadyPort::answer() const {
  if (listen(fd_, kMaxWaitingProbes) != 0) return;  // a repeated call changes nothing
  for (int count = 0; count < kMaxWaitingProbes; ++count) {
    const int probe = accept4(fd_, nullptr, nullptr, SOCK_CLOEXEC);
    if (probe < 0) return;
    close(probe);
  }
}

}  // namespace penstock::worker
