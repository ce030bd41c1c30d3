// Lets run() end a job in order after Ctrl-C (SIGINT) or SIGTERM. A signal handler may do almost nothing, so this class
// passes the first signal to an ordinary thread, which calls a function. A second signal ends the program at once.
#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace penstock::detail {

// The time for which one part of a graph may delay the exit. Docker kills a container 10 s after its signal.
inline constexpr std::chrono::seconds kPatienceAfterSignal{5};

// Handles the two signals while it exists. The program's own handlers return when the last of these objects is
// destroyed.
class Interrupts {
 public:
  // Calls on_signal(number) at most once, on a separate thread. Throws Error if the process has no free descriptor.
  explicit Interrupts(std::function<void(int)> on_signal);
  ~Interrupts();
  Interrupts(const Interrupts&) = delete;
  Interrupts& operator=(const Interrupts&) = delete;

 private:
  int over_fd_;  // an eventfd by which the destructor ends the thread
  std::thread thread_;
};

}  // namespace penstock::detail
