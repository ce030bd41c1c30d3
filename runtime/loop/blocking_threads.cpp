// Implements BlockingThreads, a pool that runs blocking functions outside of an event loop, and reports their end on
// that loop.
#include "penstock/blocking_threads.hpp"

#include <condition_variable>
#include <deque>
#include <exception>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "penstock/detail/loop/coroutine.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"

namespace penstock {

// The queue of jobs and its threads. A thread starts only if no idle one can take a job. Each thread owns the pool too,
// because a function may destroy the BlockingThreads. Thread-safe.
//
// Waking a thread costs more than a short job. So only one thread is woken at a time, and that one wakes the next before it
// begins its own job, if further jobs are left.
struct BlockingThreads::Pool : std::enable_shared_from_this<Pool> {
  explicit Pool(std::size_t threads) : most_threads(threads) {}

  // Throws std::system_error, and leaves `job` alone, if there is no thread to run it.
  void add(Loop::Callback& job) {
    // The job may destroy the BlockingThreads before this function has woken a thread.
    const auto self = shared_from_this();
    detail::UniqueLock lock(mutex);
    try {
      if (jobs.size() >= idle && running.size() < most_threads) running.emplace_back([self] { self->serve(); });
    } catch (const std::system_error&) {
      // If another thread exists, it runs the job later.
      if (running.empty()) throw;
    }
    jobs.push_back(std::move(job));
    const bool wakes = claims_wake_up();
    lock.unlock();
    if (wakes) changed.notify_one();
  }

  // Returns whether the caller must wake a thread.
  bool claims_wake_up() PENSTOCK_REQUIRES(mutex) {
    return !jobs.empty() && idle > 0 && !std::exchange(is_waking, true);
  }

  void serve() {
    while (Loop::Callback job = next()) job();
  }

  // Waits for a job. Returns null when the pool is closed.
  Loop::Callback next() {
    detail::UniqueLock lock(mutex);
    while (!is_closed && jobs.empty()) {
      ++idle;
      changed.wait(lock.native());
      --idle;
      is_waking = false;
    }
    if (is_closed) return nullptr;
    Loop::Callback job = std::move(jobs.front());
    jobs.pop_front();
    const bool wakes = claims_wake_up();
    lock.unlock();
    if (wakes) changed.notify_one();
    return job;
  }

  // Drops the jobs that have not started, and waits for the others. If a job has called it, its own thread is detached.
  void close() {
    detail::UniqueLock lock(mutex);
    is_closed = true;
    const std::deque<Loop::Callback> dropped = std::exchange(jobs, {});
    std::vector<std::thread> threads = std::exchange(running, {});
    changed.notify_all();
    lock.unlock();
    for (std::thread& thread : threads) {
      if (thread.get_id() == std::this_thread::get_id()) {
        thread.detach();
      } else {
        thread.join();
      }
    }
  }

  const std::size_t most_threads;
  detail::Mutex mutex;
  std::condition_variable changed;
  std::deque<Loop::Callback> jobs PENSTOCK_GUARDED_BY(mutex);
  std::vector<std::thread> running PENSTOCK_GUARDED_BY(mutex);
  std::size_t idle PENSTOCK_GUARDED_BY(mutex) = 0;
  bool is_waking PENSTOCK_GUARDED_BY(mutex) = false;  // An idle thread was notified, and has not continued yet.
  bool is_closed PENSTOCK_GUARDED_BY(mutex) = false;
};

BlockingThreads::BlockingThreads(Size threads)
    : pool_(std::make_shared<Pool>(threads.at_least(1, "BlockingThreads: threads"))) {}

BlockingThreads::~BlockingThreads() {
  if (pool_) pool_->close();
}

void BlockingThreads::post(const std::shared_ptr<Loop>& loop, Loop::Callback work, Loop::Done done) const {
  // The handler is shared, so that it survives a job that cannot be added.
  const auto handler = std::make_shared<Loop::Done>(loop->while_lasts(std::move(done)));
  // Posts `done` to the loop, if that still exists.
  const auto tell = [handler, weak = std::weak_ptr(loop)](std::exception_ptr error) {
    if (const auto alive = weak.lock())
      alive->post([own = std::move(*handler), error = std::move(error)]() mutable { own(std::move(error)); });
  };
  Loop::Callback job = [work = std::move(work), tell]() mutable {
    std::exception_ptr error;
    try {
      // The function and its captures are destroyed on this thread, before the loop learns of the end.
      std::exchange(work, nullptr)();
    } catch (...) {
      error = std::current_exception();
    }
    tell(std::move(error));
  };
  try {
    // A loop with virtual time runs the job itself, so that its runs are repeatable.
    if (loop->has_virtual_time()) {
      loop->post(std::move(job));
    } else {
      pool_->add(job);
    }
  } catch (const std::system_error& error) {
    tell(std::make_exception_ptr(Unavailable(std::string("cannot start a thread: ") + error.what())));
  }
}

asio::awaitable<void> BlockingThreads::run(std::shared_ptr<Loop> loop, Loop::Callback work) const {
  const auto failure = std::make_shared<std::exception_ptr>();
  asio::awaitable<void> over = detail::suspend([&](const std::shared_ptr<detail::Wait>& wait) {
    // A cancellation ends only the wait. The function cannot be interrupted, so the handler has nothing to do.
    wait->allow_cancellation([] {});
    post(loop, std::move(work), [wait, failure](std::exception_ptr error) {
      *failure = std::move(error);
      wait->complete();
    });
  });
  co_await std::move(over);
  if (*failure) std::rethrow_exception(*failure);
}

}  // namespace penstock
