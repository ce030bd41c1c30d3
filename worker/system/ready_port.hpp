// A system such as Kubernetes finds out whether a process is ready by connecting to a TCP port. penstock-worker offers
// such a port with --ready-port. It refuses connections until the workers have connected to the scheduler. Then it
// accepts and closes them, and neither reads nor writes.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"

namespace penstock::worker {

// Owns the socket of the port, which is bound from the start, and listens from the first answer() on.
class ReadyPort {
 public:
  // Takes the port on all addresses of this machine, or returns why it cannot.
  static absl::StatusOr<std::unique_ptr<ReadyPort>> reserve(std::uint16_t port);
  ~ReadyPort();
  ReadyPort(const ReadyPort&) = delete;
  ReadyPort& operator=(const ReadyPort&) = delete;

  // Accepts and closes the connections that wait. Call it regularly once the process is ready. It does not block.
  void answer() const;

 private:
  explicit ReadyPort(int fd) : fd_(fd) {}

  const int fd_;
};

}  // namespace penstock::worker
