// BlockingThreads: lets a coroutine on a loop await a function that blocks, such as a call of a database driver.
//
// To call such a function for each element, use map_blocking() (nodes/map_blocking.hpp). This class is for your own sources
// and nodes.
//
// Parameters:
// - threads: the most functions that run at a time. At least 1. Threads start when they are needed. Default: 1.
//
// Errors: the constructor throws Error if threads is 0 or negative. call() throws the exception of its function, or
// Unavailable if no thread can be started.
//
// Thread safety: all functions are thread-safe. With one thread, the functions run in the order of the calls. The destructor
// drops the functions that have not started, and waits for the others.
//
// Example:
//
//   const penstock::BlockingThreads thread;
//   const auto read = [&socket] { return socket.read_line(); };
//   for (;;) co_await out.emit(co_await thread.call(out.loop(), read));
#pragma once

#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "penstock/detail/asio.hpp"
#include "penstock/loop.hpp"
#include "penstock/size.hpp"

namespace penstock {

// Threads for functions that block.
class BlockingThreads {
 public:
  // Starts no thread yet.
  explicit BlockingThreads(Size threads = 1);
  ~BlockingThreads();
  BlockingThreads(BlockingThreads&&) noexcept = default;
  BlockingThreads& operator=(BlockingThreads&&) = delete;
  BlockingThreads(const BlockingThreads&) = delete;
  BlockingThreads& operator=(const BlockingThreads&) = delete;

  // Calls `work` on a thread, and then done(error) on the loop. If the loop has virtual time, `work` runs on the loop, so that
  // tests are repeatable.
  void post(const std::shared_ptr<Loop>& loop, Loop::Callback work, Loop::Done done) const;

  // Returns the result of function(). The coroutine must run on `loop`. If it is cancelled, it continues at once, while the
  // function may still run. Store a lambda in a variable first: GCC 12 destroys it twice inside a co_await expression.
  template <class F, class R = std::remove_cvref_t<std::invoke_result_t<F&>>>
  asio::awaitable<R> call(std::shared_ptr<Loop> loop, F function) const {
    const auto result = std::make_shared<std::optional<std::conditional_t<std::is_void_v<R>, std::monostate, R>>>();
    asio::awaitable<void> ran = run(std::move(loop), [result, function = std::move(function)]() mutable {
      if constexpr (std::is_void_v<R>) {
        function();
      } else {
        result->emplace(function());
      }
    });
    co_await std::move(ran);
    if constexpr (!std::is_void_v<R>) co_return std::move(**result);
  }

 private:
  struct Pool;
  asio::awaitable<void> run(std::shared_ptr<Loop> loop, Loop::Callback work) const;

  std::shared_ptr<Pool> pool_;
};

}  // namespace penstock
