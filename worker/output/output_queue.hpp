// A user can see in the client what tasks print on workers. TaskOutput puts these lines into this queue, and the Driver
// takes them for its next message to the scheduler. Beyond a limit, lines are only counted, so a task never waits for
// its client. An account is the client that has caused a task. The queue is thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "worker/core/types.hpp"

namespace penstock::worker {

// The lines for one client, and the number of lines that were dropped after them, as in the message TaskOutput.
struct PrintedLines {
  ClientId account{};
  std::string lines = {};
  std::uint64_t dropped = 0;
};

// Collects the lines of all task threads by client, for the current session with the scheduler. No line follows a
// dropped one until take() has reported the count.
class OutputQueue {
 public:
  // The limit for each client, from one heartbeat to the next.
  static constexpr std::size_t kMostBytes = std::size_t{256} << 10;

  // Adds a line, without its newline. `session` is the value of session() when the task arrived. If that session is
  // over, the line is dropped, because the id `account` may belong to another client now.
  void add(std::uint64_t session, ClientId account, std::string_view line);
  // Appends the waiting lines of each client to `to`.
  void take(std::vector<PrintedLines>& to);
  // Gives each client a new allowance of kMostBytes. Lines that still wait count against it.
  void renew_limits();

  std::uint64_t session() const { return session_; }
  // Drops all lines, and begins the next session.
  void end_session();

 private:
  struct Waiting {
    PrintedLines printed;
    std::size_t bytes = 0;  // the bytes since the last heartbeat, or since the oldest line that waits
  };

  std::atomic<std::uint64_t> session_{0};
  // It lets take() skip the lock if nothing was added.
  std::atomic<bool> has_news_{false};
  detail::Mutex mutex_;
  std::map<ClientId, Waiting> waiting_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::worker
