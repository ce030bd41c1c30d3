// Implements spawn_in_pool(). asio::co_spawn() takes microseconds, because it passes through Asio's queue and reactor. So
// a spawned coroutine, a *runner*, awaits one body after the other, as a thread of a pool would.
#include <asio/awaitable.hpp>
#include <deque>
#include <exception>
#include <memory>
#include <utility>
#include <vector>

#include "penstock/detail/loop/coroutine.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

// The runners of one loop, which own this object together. Each job starts or wakes one runner, which then takes the
// oldest job. Use it on the loop's thread only.
//
// An idle runner would keep io_context::run() from returning. So it ends unless the callbacks that are in the loop's queue
// already bring a further job.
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
    pool->jobs_.push_back(std::move(job));
    if (const std::shared_ptr<Runners> idle = pool->idle_.lock(); idle && !idle->empty()) {
      loop.post([runner = std::move(idle->back())] { runner->complete(); });
      idle->pop_back();
      return;
    }
    const auto pass_error_on = [](const std::exception_ptr& error) {
      if (error) std::rethrow_exception(error);
    };
    spawn(loop, run(std::move(pool)), pass_error_on, {});
  }

 private:
  using Runners = std::vector<std::shared_ptr<Wait>>;

  static asio::awaitable<void> run(std::shared_ptr<CoroutinePool> self) {
    for (;;) {
      {
        Job job = std::move(self->jobs_.front());
        self->jobs_.pop_front();
        std::exception_ptr error;
        try {
          co_await std::move(job.body);
        } catch (...) {
          error = std::current_exception();
        }
        job.done(std::move(error));
      }
      co_await self->wait_for_job();
    }
  }

  asio::awaitable<void> wait_for_job() {
    return suspend([this](std::shared_ptr<Wait> runner) { add_idle(std::move(runner)); });
  }

  // A posted callback owns the idle runners. They are destroyed with it, after its turn or at the end of the loop.
  void add_idle(std::shared_ptr<Wait> runner) {
    if (const std::shared_ptr<Runners> idle = idle_.lock()) return idle->push_back(std::move(runner));
    const std::shared_ptr<Loop> loop = loop_.lock();
    if (!loop) return;
    auto idle = std::make_shared<Runners>();
    idle->push_back(std::move(runner));
    idle_ = idle;
    loop->post([idle = std::move(idle)] {});
  }

  const std::weak_ptr<Loop> loop_;
  std::deque<Job> jobs_;
  std::weak_ptr<Runners> idle_;
};

void spawn_in_pool(Loop& loop, asio::awaitable<void> body, Loop::Done done) {
  CoroutinePool::add(loop, {std::move(done), std::move(body)});
}

}  // namespace penstock::detail
