// Starts a child process, reads its output, and kills it in the end if it still runs.
#pragma once

#include <sys/types.h>

#include <csignal>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

#include "worker/supervisor/line_tail.hpp"
#include "worker/supervisor/surroundings.hpp"

namespace penstock::worker {

struct Spawn {
  std::string program;                                         // a path; PATH is not searched
  std::string title{};                                         // the name that it sees as its own; empty: the path
  std::vector<std::string> args;                               // without the name of the program
  std::vector<std::pair<std::string, std::string>> variables;  // environment variables that are added or replaced
  std::vector<int> inherited_fds{};  // the child inherits these descriptors, with the same numbers
  std::string input{};               // its standard input; must fit into a pipe
  bool without_terminal = false;     // it has its own session, so that a prompt fails instead of stopping it forever
  const Surroundings* surroundings = nullptr;  // null: those that this process has now
};

// How a process ended.
struct Death {
  int exit_code = -1;  // -1 if a signal ended it or the cause is unknown
  int signal = 0;      // 0 if it exited by itself

  // Returns "signal 11 (SIGSEGV)", "exit code 3" or "unknown cause".
  std::string in_words() const;
};

// The child has its own process group, so Ctrl-C in a terminal reaches only the parent, which then decides. Its
// standard output and standard error go into one pipe.
//
// The thread that calls spawn() must live as long as the child, because the child asks the kernel to be killed when
// that thread ends.
class ChildProcess {
 public:
  static absl::StatusOr<ChildProcess> spawn(const Spawn& spawn);

  ChildProcess(ChildProcess&& other) noexcept;
  ChildProcess& operator=(ChildProcess&&) = delete;
  // Kills the child if it still runs, and reaps it. Does not wait for a child that it may not kill.
  ~ChildProcess();

  pid_t pid() const { return pid_; }
  // Returns a descriptor that becomes readable when the child ends, or -1 if the kernel does not support this.
  int pidfd() const { return pidfd_; }
  // Returns the reading end of the pipe, which does not block, or -1 after the end of the output.
  int output_fd() const { return output_fd_; }
  // Passes the output that is available to `tail`, and returns whether there was any. Does not wait for its end,
  // because a process that the child started may keep the pipe open.
  bool read_output(LineTail& tail);

  // Returns nothing while the child runs. After its end, reaps it and kills the other processes of its group.
  std::optional<Death> try_wait();
  // Sends a signal to the child, or to the child and its group. Does nothing after the child was reaped. send()
  // returns false if this process may not signal the child, for example because it has given up root.
  bool send(int signal) const;
  void kill_group(int signal = SIGKILL) const;

 private:
  ChildProcess(pid_t pid, int output_fd);

  pid_t pid_;
  int pidfd_;
  int output_fd_;
  std::optional<Death> death_;
};

}  // namespace penstock::worker
