// Loop: an event loop. A graph with timers or awaitable functions runs all its nodes on the thread of one loop.
//
// Penstock provides Asio loops, and a virtual one for tests (virtual_loop.hpp). To use another event loop, derive a
// class from Loop: examples/uv_loop.hpp does this for libuv, and examples/glib_loop.hpp for GLib, each in fewer than
// 100 lines.
//
// Without a {.loop = ...} option, a node uses the loop of its graph. If the graph has none, it uses default_loop(), a
// background thread of the process.
//
// Errors: LoopError is thrown by calls that would block their own loop, by calls on a loop that has ended, and for an
// executor that runs several callbacks at once.
//
// Thread safety: see the functions. Callbacks of one loop never run at the same time.
//
// Example:
//
//   asio::io_context io;
//   source.rate_limit(500ms, {.loop = io.get_executor()});   // the application's own loop
//   penstock::LoopThread thread;
//   source.rate_limit(500ms, {.loop = thread});              // a new thread for this loop
//   asio::thread_pool pool(8);                               // one strand per stream
//   source.rate_limit(500ms, {.loop = asio::make_strand(pool.get_executor())});
#pragma once

#include <atomic>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <exception>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "penstock/detail/asio.hpp"
#include "penstock/detail/owned.hpp"
#include "penstock/interval.hpp"

namespace penstock {
namespace detail {
template <class F>
class WhileAlive;
class NodeLife;
class CoroutinePool;

// The waiting timers of one node, in a linked list that its loop keeps. They point to this object, so it must outlive
// them.
class OwnTimers {
 public:
  // Any thread.
  bool any() const { return first() != kNone; }

  // ---- for the loop ----
  static constexpr std::uint32_t kNone = 0xffffffff;
  std::uint32_t first() const { return first_.load(std::memory_order_relaxed); }
  void set_first(std::uint32_t slot) { first_.store(slot, std::memory_order_relaxed); }

 private:
  std::atomic<std::uint32_t> first_{kNone};
};
}  // namespace detail

// A time on a loop's monotonic clock.
using TimePoint = std::chrono::time_point<std::chrono::steady_clock, std::chrono::nanoseconds>;

// An event loop. Derive from it to use an event loop that Penstock does not know.
class Loop : public std::enable_shared_from_this<Loop> {
 public:
  // A function that the loop runs once.
  using Callback = absl::AnyInvocable<void()>;
  // A completion handler. Its argument is the exception, or null after success.
  using Done = absl::AnyInvocable<void(std::exception_ptr)>;

  // Identifies a timer, for cancel(). A default-constructed one identifies none.
  struct Timer {
    std::uint64_t number = 0;  // unique in the loop
    std::uint32_t slot = 0;
  };

  Loop();
  virtual ~Loop();
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  // The current time of the loop's monotonic clock. Any thread.
  virtual TimePoint now() const = 0;

  // The time of day, in UTC. It jumps when the clock is set. Default: the system clock. Any thread.
  virtual std::chrono::system_clock::time_point wall_time() const { return std::chrono::system_clock::now(); }

  // Whether the time of the loop is simulated, as in a VirtualLoop. Any thread.
  virtual bool has_virtual_time() const { return false; }

  // Runs `callback` later, on the loop's thread, in the order of the calls. It may overtake work that was posted to
  // executor(). Any thread.
  virtual void post(Callback callback) = 0;

  // Whether the calling thread is the loop's thread. Any thread.
  virtual bool on_loop_thread() const = 0;

  // The executor for coroutines that a node awaits. The default implementation uses post().
  virtual asio::any_io_executor executor();

  // Runs the loop on the calling thread until done() returns true. For loops without a thread, such as a virtual one.
  // The default implementation returns false, which means that the loop has a thread and the caller should wait for it.
  virtual bool run_until(absl::FunctionRef<bool()> done);

  // Runs `callback` at the time `at`, or as soon as possible after it. Callbacks with equal times run in the order of
  // the calls. Call it on the loop's thread only.
  Timer call_at(TimePoint at, Callback callback);

  // The same for a callback of a node. It is cancelled when the node is destroyed.
  template <class F>
  Timer call_at(TimePoint at, detail::WhileAlive<F> callback);

  // Cancels a timer. Does nothing if the timer has run or was cancelled. Call it on the loop's thread only.
  void cancel(const Timer& timer);

  // Wraps a completion handler that must not outlive the loop. Call the returned handler once, instead of `done`. If
  // the loop ends first, `done` is destroyed without a call. Any thread.
  Done while_lasts(Done done);

  // Whether the loop has ended and runs no more callbacks. Streams on it may still exist. Any thread.
  bool ended() const;

  // The loop whose callback runs on the calling thread, or null.
  static Loop* current();

  // Whether this process was created by fork() and the loop's thread exists only in the parent. Any thread.
  bool stayed_in_parent() const;
  // Throws LoopError if stayed_in_parent().
  void check_after_fork() const;

 protected:
  // Derived classes: call run_due_timers() on the loop's thread at the time `at`. A new request replaces the earlier
  // one.
  virtual void arm(TimePoint at) = 0;

  // Derived classes, optional: cancel the request of arm(), because no timer is left.
  virtual void disarm() {}

  // Runs the timers that are due, then arms the next one.
  void run_due_timers();

  // The time of the earliest timer, or TimePoint::max() if there is none.
  TimePoint next_timer() const;

  // Cancels every timer.
  void drop_timers();

  // Call this if the loop ends before the streams on it. It cancels all timers and ignores new ones. An emit() or
  // drain() that is waiting throws LoopError. Afterwards, post() must drop its callbacks.
  void end();

  // Calls `callback`. During the call, current() returns this loop.
  void run(Callback& callback);

  // For a loop that creates its thread: the number of that thread (detail/fork.hpp).
  explicit Loop(std::uint64_t thread);

 private:
  friend detail::NodeLife;
  friend detail::CoroutinePool;
  class Timers;
  class Waits;

  Timer call_at(TimePoint at, Callback callback, detail::OwnTimers* owner);
  void cancel_all_of(detail::OwnTimers& owner);

  const detail::Owned<Timers> timers_;
  const std::shared_ptr<Waits> waits_;
  std::atomic<std::uint64_t> thread_;  // the one that ran it last: detail/fork.hpp
  std::weak_ptr<detail::CoroutinePool> coroutines_;
  std::once_flag context_once_;
  detail::Owned<asio::execution_context> context_;
};

// A loop with its own thread. The thread ends with the last copy of this object and the last stream on the loop.
class LoopThread {
 public:
  // Starts the thread.
  LoopThread();
  // The loop that runs on the thread.
  const std::shared_ptr<Loop>& loop() const { return loop_; }

 private:
  std::shared_ptr<Loop> loop_;
};

// The loop option of a node: a Loop, a LoopThread, a VirtualLoop, an io_context or an Asio executor. Default: the loop
// of the graph.
class LoopRef {
 public:
  // No loop: the node uses the loop of its graph.
  LoopRef() = default;
  // The loop of this thread.
  LoopRef(const LoopThread& thread) : loop_(thread.loop()) {}  // NOLINT: implicit by design
  // This loop.
  template <std::derived_from<Loop> L>
  LoopRef(std::shared_ptr<L> loop) : loop_(std::move(loop)) {}  // NOLINT
  // An Asio executor that runs one callback at a time: a strand, or an io_context that one thread runs.
  //
  // Equal executors, such as copies of one strand, give the same loop. Keep the context until drain() has returned.
  // Without the context, waiting calls throw LoopError.
  //
  // Throws LoopError for a thread_pool with several threads and for the system_executor: use a strand. If several
  // threads run an io_context, you need a strand too, but Penstock cannot detect that.
  LoopRef(const asio::any_io_executor& executor);  // NOLINT
  // An io_context that one thread runs.
  LoopRef(asio::io_context& io);  // NOLINT
  // Any other Asio executor that runs one callback at a time.
  template <class Executor>
    requires(!std::is_same_v<Executor, asio::any_io_executor> && !std::is_same_v<Executor, LoopRef> &&
             !std::is_base_of_v<Loop, Executor> && std::is_constructible_v<asio::any_io_executor, const Executor&>)
  LoopRef(const Executor& executor) : LoopRef(asio::any_io_executor(executor)) {}  // NOLINT

  // The loop, or null.
  const std::shared_ptr<Loop>& get() const { return loop_; }
  // Whether a loop is set.
  explicit operator bool() const { return loop_ != nullptr; }

 private:
  std::shared_ptr<Loop> loop_;
};

// The loop of streams that need one but have no loop option: a background thread, started by the first call. After
// fork(), the child process starts its own. Any thread.
const std::shared_ptr<Loop>& default_loop();

}  // namespace penstock
