// Implements spawn_in_pool(). asio::co_spawn() takes microseconds, because it passes through Asio's queue and reactor.
// So a spawned coroutine, a *runner*, awaits one body after the other, as a thread of a pool would.
#include <asio/awaitable.hpp>
#include <asio/post.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <deque>
#include <exception>
#include <memory>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "penstock/detail/loop/coroutine.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

// The runners of one loop, which own this object together. Each job calls one runner, which takes the oldest job in a later
// callback of the loop. So jobs begin in order, and never within one another. Use it on the loop's thread only.
//
// An idle runner would keep io_context::run() from returning. So it ends after the callbacks that are queued now, unless one
// of them adds a job.
class CoroutinePool {
 public:
  struct Job {
    Loop::Done done;
    asio::awaitable<void> body;  // It is destroyed first, because it may refer to what `done` keeps alive.
  };

  explicit CoroutinePool(Loop& loop) : loop_(loop.weak_from_this()) {}

  static void add(Loop& loop, Job job) {
    std::shared_ptr<CoroutinePool> pool = loop.coroutines_.lock();
    if (!pool) loop.coroutines_ = pool = std::make_shared<CoroutinePool>(loop);
    if (!pool->call_free_runner(loop)) spawn(loop, run(pool), pass_error_on, {});
    pool->jobs_.push_back(std::move(job));
  }

 private:
  using Runners = std::vector<std::shared_ptr<Wait>>;

  static void pass_error_on(const std::exception_ptr& error) {
    if (error) std::rethrow_exception(error);
  }

  static asio::awaitable<void> run(std::shared_ptr<CoroutinePool> self) {
    for (bool is_called = true;;) {
      co_await self->wait_for_turn(is_called);
      if (self->jobs_.empty()) co_return;  // For example, add() has run out of memory.
      Job job = std::move(self->jobs_.front());
      self->jobs_.pop_front();
      std::exception_ptr error;
      try {
        co_await std::move(job.body);
      } catch (...) {
        error = std::current_exception();
      }
      // The body may have moved to another executor.
      if (!self->is_on_loop()) {
        const auto executor = co_await asio::this_coro::executor;
        co_await asio::post(executor, asio::use_awaitable);
      }
      is_called = self->finish(job, std::move(error));
    }
  }

  // Returns false if all runners are busy.
  bool call_free_runner(Loop& loop) {
    if (std::exchange(has_finishing_runner_, false)) return true;
    const std::shared_ptr<Runners> idle = idle_.lock();
    if (!idle || idle->empty()) return false;
    resume_later(loop, std::move(idle->back()));
    idle->pop_back();
    return true;
  }

  // Returns whether `done` has added a job, which this runner must take.
  bool finish(Job& job, std::exception_ptr error) {
    has_finishing_runner_ = true;
    const absl::Cleanup over = [this] { has_finishing_runner_ = false; };
    job.done(std::move(error));
    return !has_finishing_runner_;
  }

  asio::awaitable<void> wait_for_turn(bool is_called) {
    return suspend([this, is_called](std::shared_ptr<Wait> runner) {
      const std::shared_ptr<Loop> loop = loop_.lock();
      if (!loop) return;
      if (is_called) return resume_later(*loop, std::move(runner));
      add_idle(*loop, std::move(runner));
    });
  }

  static void resume_later(Loop& loop, std::shared_ptr<Wait> runner) {
    loop.post([runner = std::move(runner)] { runner->complete(); });
  }

  // The posted callback does nothing but own the idle runners. They are destroyed when it has run, or when the loop ends.
  void add_idle(Loop& loop, std::shared_ptr<Wait> runner) {
    if (const std::shared_ptr<Runners> idle = idle_.lock()) return idle->push_back(std::move(runner));
    auto idle = std::make_shared<Runners>();
    idle->push_back(std::move(runner));
    idle_ = idle;
    loop.post([idle = std::move(idle)] {});
  }

  bool is_on_loop() const {
    const std::shared_ptr<Loop> loop = loop_.lock();
    return loop && loop->on_loop_thread();
  }

  const std::weak_ptr<Loop> loop_;
  std::deque<Job> jobs_;
  std::weak_ptr<Runners> idle_;
  bool has_finishing_runner_ = false;  // A runner is calling `done`, and has no next job yet.
};

void spawn_in_pool(Loop& loop, asio::awaitable<void> body, Loop::Done done) {
  CoroutinePool::add(loop, {std::move(done), std::move(body)});
}

}  // namespace penstock::detail
