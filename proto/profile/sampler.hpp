// Takes the samples of a profile: it copies the stacks of this process's threads without disturbing them. The sampling
// thread in recordings.cpp collects the copies in rounds, and counts how often each stack occurs.
//
// - A running thread gets a signal from a timer of its own CPU time. Linux raises that signal on the way back to user
//   code, so it interrupts no system call. Neither fork() nor exec() passes such timers or their signals on.
// - The handler only copies. It takes no lock, allocates nothing, and needs little stack.
// - A waiting thread gets no signal. /proc tells where its stack is.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <ctime>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "proto/profile/stack_copy.hpp"
#include "proto/profile/thread_work.hpp"

namespace penstock::proto_profile {

// Threads with this name are not sampled.
inline constexpr const char* kProfileThread = "penstock-prof";

// Keeps a timer and a buffer for each thread of the process, and collects the stacks. Only one Sampler may exist at a
// time. It is not thread-safe.
class Sampler {
 public:
  // Wants says whether the stack of a thread with this work is needed. Take receives a stack, and the number of sample
  // periods (part.hpp) that it stands for.
  using Wants = std::function<bool(const ThreadWork&)>;
  using Take = std::function<void(const ThreadWork&, const StackCopy&, std::uint64_t samples)>;

  // `offsets` must come from WorkOffsets::of_this_thread() on another thread, so that the constructor can check that
  // they are the same for all threads. Throws std::runtime_error with the reason if this process cannot be sampled.
  explicit Sampler(const WorkOffsets& offsets);
  ~Sampler();
  Sampler(const Sampler&) = delete;
  Sampler& operator=(const Sampler&) = delete;

  // Begins to sample new threads, and forgets those that have ended. Returns why some cannot be sampled, or nothing.
  std::string find_threads();
  // Passes on one stack of each thread that has run since the last call.
  void take_running(const Take& take);
  // Passes on the stacks of the wanted threads that wait now. Each stack counts as `samples` samples.
  void take_waiting(const Wants& wants, const Take& take, std::uint64_t samples);

 private:
  struct Thread {
    std::size_t mailbox = 0;       // the index of the slot through which the signal handler passes its stack
    std::optional<timer_t> timer;  // none if the thread blocks the signal, or if the timer could not be created
    std::unique_ptr<StackCopy> copy;
  };

  // These two return why the thread cannot be sampled, or an empty text.
  std::string add(pid_t id);
  std::string start_timer(pid_t id, Thread& thread) const;
  static void release(const Thread& thread);

  const OwnMemory memory_;
  const WorkOffsets offsets_;
  int signal_ = 0;
  std::map<pid_t, Thread> threads_;
  const std::unique_ptr<StackCopy> waiting_{new StackCopy};  // the buffer of take_waiting()
};

}  // namespace penstock::proto_profile
