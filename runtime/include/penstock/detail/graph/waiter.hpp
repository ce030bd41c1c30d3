// Blocks a thread until another thread, or a virtual loop, completes an operation.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <utility>

#include "penstock/detail/loop/loop_threads.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

class NodeLife;
class Waiter;

// How long an emit() may wait before something happens. Tests use shorter times.
struct Patience {
  using Time = std::atomic<std::chrono::milliseconds>;
  Time in_vain{std::chrono::seconds{2}};     // before an emit() fails that nothing seems able to complete
  Time until_log{std::chrono::seconds{10}};  // before the log says what blocks an emit()
  Time for_end{std::chrono::seconds{20}};    // before the last handle of a graph stops waiting for its functions
};
extern Patience patience;

// Records that this thread waits for `loop`, which may be null, until `waiter` is done. Throws LoopError if this thread
// runs a loop that `loop` is already waiting for, because that would be a deadlock.
class LoopWait {
 public:
  // The error mentions `call`, the blocking function, and `instead`, the asynchronous one.
  LoopWait(Loop* loop, const char* call, const char* instead, const Waiter& waiter);
  ~LoopWait();
  LoopWait(const LoopWait&) = delete;
  LoopWait& operator=(const LoopWait&) = delete;

 private:
  Loop* const blocked_;  // null if this thread runs no loop
};

class Waiter {
 public:
  void complete(std::exception_ptr error) {
    const MutexLock lock(mutex_);
    error_ = std::move(error);
    done_.store(true, std::memory_order_release);
    condition_.notify_one();  // with the lock held, because the waiter may be destroyed right afterwards
  }

  // Waits until complete() is called. Throws its error. Runs `loop` itself if that has no thread. If it takes long, the
  // log says what blocks `call` in the graph of this node, once for each node and reason. If `call` is null, nothing is
  // logged.
  void wait(Loop* loop, const char* call, const NodeLife& life);

  // How far the loop has come with the call, for the log.
  enum class Stage { kWaits, kRuns, kHeld };  // kHeld: all functions have returned, but a node still holds the element
  void set_stage(Stage stage) { stage_.store(stage, std::memory_order_relaxed); }

  bool done() const { return done_.load(std::memory_order_acquire); }

 private:
  // Returns false on timeout.
  bool wait_for(std::chrono::milliseconds time);
  void wait_for_thread(Loop* loop, const char* call, const NodeLife& life);
  void log_what_blocks(Loop* loop, const char* call, const NodeLife& life);

  Mutex mutex_;
  std::condition_variable condition_;
  std::atomic<bool> done_{false};
  std::atomic<Stage> stage_{Stage::kWaits};
  std::exception_ptr error_ PENSTOCK_GUARDED_BY(mutex_);
};

// Completes a Waiter when it is called. If it is destroyed without a call, because its loop has ended, it completes the
// Waiter with a LoopError.
class WakeUp {
 public:
  explicit WakeUp(Waiter& waiter) : waiter_(&waiter) {}
  WakeUp(WakeUp&& other) noexcept : waiter_(std::exchange(other.waiter_, nullptr)) {}
  WakeUp& operator=(WakeUp&&) = delete;
  ~WakeUp() {
    if (waiter_ != nullptr) waiter_->complete(loop_has_ended());
  }
  void operator()(std::exception_ptr error) { std::exchange(waiter_, nullptr)->complete(std::move(error)); }

 private:
  static std::exception_ptr loop_has_ended();

  Waiter* waiter_;
};

}  // namespace penstock::detail
