// A child process whose output can be read. It leads its own process group.
#pragma once

#include <sys/types.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "penstock/interval.hpp"
#include "runtime/group_guard.hpp"

namespace penstock::detail {

struct ChildCommand {
  std::vector<std::string> arguments;  // the first is the program
  std::optional<std::filesystem::path> working_directory{};
  std::vector<std::pair<std::string, std::string>> environment{};  // added to the environment of this process
  // With it, the group ends when this program ends. It is the time between SIGTERM and SIGKILL.
  std::optional<Duration> kill_after{};
  int input = -1;              // becomes its standard input; -1: /dev/null
  int output = STDOUT_FILENO;  // its descriptor that take_output() reads

  // Returns the program in quotes, for messages. The arguments may contain passwords.
  std::string text() const;
};

// Not thread-safe.
class ChildProcess {
 public:
  static constexpr const char* kStatusLost =
      "exited, but something else in this program has already taken its exit status";

  // Throws std::system_error.
  explicit ChildProcess(const ChildCommand& command);
  // Kills the process group and reaps the child, unless reap() was called.
  ~ChildProcess();
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  // The caller owns the returned descriptor. Call each function once. The output is non-blocking. The exit descriptor
  // becomes readable when the child exits. It exists only with `kill_after`.
  int take_output() { return std::exchange(output_, -1); }
  int take_exit() { return std::exchange(exit_, -1); }

  // Returns false if the child still runs at the deadline.
  bool exits_by(std::chrono::steady_clock::time_point deadline) const;

  // Signals the whole process group. Call it only before reap(), because afterwards the group's number may be reused.
  void signal_group(int signal) const;

  // Waits for the child. Returns "" for exit status 0, otherwise a description such as "exited with status 1".
  std::string reap();

 private:
  ChildProcess() = default;

  // Replaces the pidfd on a kernel without them, by an eventfd and a thread that waits for the child.
  void watch_exit();

  pid_t pid_ = -1;  // -1 after reap()
  int output_ = -1;
  int exit_ = -1;
  int exit_event_ = -1;
  std::thread exit_watch_;
  std::optional<GroupGuard> guard_;
};

}  // namespace penstock::detail
