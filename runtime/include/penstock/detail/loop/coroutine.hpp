// Starts and suspends coroutines on a loop. The code is in coroutine.cpp, so that programs do not compile Asio's
// templates for each source and node.
#pragma once

#include <memory>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/asio.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

// Runs a coroutine on the loop, then calls done(error). If the loop ends first, `done` is destroyed without a call.
// `slot` can cancel the coroutine.
void spawn(Loop& loop, asio::awaitable<void> body, Loop::Done done, asio::cancellation_slot slot);
// Works like spawn(), but costs far less if many short coroutines follow each other. They begin in the order of the
// calls, and cannot be cancelled. Call it on the loop's thread.
void spawn_in_pool(Loop& loop, asio::awaitable<void> body, Loop::Done done);

// Continues a coroutine that waits in suspend(). Use it on the loop's thread only.
class Wait {
 public:
  Wait() = default;
  virtual ~Wait() = default;
  Wait(const Wait&) = delete;
  Wait& operator=(const Wait&) = delete;

  // Calls cancelled() if the wait is cancelled. Without this call, it cannot be cancelled.
  virtual void allow_cancellation(absl::AnyInvocable<void()> cancelled) = 0;
  // Whether it was neither completed nor cancelled.
  virtual bool waiting() const = 0;
  // Continues the coroutine. Call it from a callback that does nothing else.
  virtual void complete() = 0;
};

// Calls begin(wait), and returns when the wait is complete. Throws std::system_error (operation_aborted) if it is
// cancelled.
//
// Do not pass a lambda inside of a co_await expression, because GCC 12 destroys its captures twice. Store or return the
// result first.
asio::awaitable<void> suspend(absl::AnyInvocable<void(std::shared_ptr<Wait>)> begin);

// Waits until `time` has passed on the loop. Throws std::system_error (operation_aborted) if cancelled. Call it on the
// loop's thread.
asio::awaitable<void> wait_for(std::shared_ptr<Loop> loop, Duration time);

// Lets the other callbacks of the loop run first.
asio::awaitable<void> yield_to(Loop& loop);
// For sources with slow elements. On each thread, it returns true about once in 10 ms, but never in virtual time.
bool is_time_to_yield(const Loop& loop);

}  // namespace penstock::detail
