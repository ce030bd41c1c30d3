// as_completed(futures): returns futures in the order in which their tasks finish.
//
// It also returns futures whose tasks failed; their get() throws. If results lead to more work, add futures in the
// loop:
//
//   auto pages = penstock::as_completed(client.map(load, addresses));
//   for (const auto& page : pages) {
//     for (const auto& link : page.get().links) pages.add(client.submit(load, link));
//   }
//
// Parameters:
// - futures: a vector or a list in braces.
// - timeout: the time for the whole loop, counted from the call. Default: unlimited.
//
// Errors: the loop throws TimeoutError if the timeout has passed and no further task has finished. The tasks continue:
// cancel() those that you do not need any more, or call next() later to get their futures. A negative timeout throws
// Error.
//
// Thread safety: any thread may call add(). Only one thread at a time may run the loop or call next(), which block.
//
// Example:
//
//   for (const auto& future : penstock::as_completed(client.map(score, documents))) print(future.get());
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <exception>
#include <initializer_list>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "penstock/future.hpp"

namespace penstock {
namespace detail {

// The time at which as_completed() times out. Throws Error for a negative timeout.
std::chrono::steady_clock::time_point deadline_after(Interval timeout);
TimeoutError not_completed(Duration timeout, std::size_t unfinished);

// Calls `function` at that time, on a thread of the library. Destroying the returned pointer cancels the call.
std::shared_ptr<void> call_at(std::chrono::steady_clock::time_point at, absl::AnyInvocable<void()> function);

}  // namespace detail

// The range that as_completed() returns. It also has add() and next().
template <class T>
class AsCompleted {
 public:
  // Starts to wait for these futures, and its timeout.
  explicit AsCompleted(std::vector<Future<T>> futures, Interval timeout = Interval::kLongest)
      : state_(std::make_shared<State>(timeout)) {
    add(std::move(futures));
  }

  // Adds a future. This is possible even after next() has returned all others.
  void add(Future<T> future) {
    const detail::CellPtr cell = future.cell_pointer();
    {
      const detail::MutexLock lock(state_->mutex);
      ++state_->left;
    }
    cell->watch([state = state_, future = std::move(future)] { state->settled(future); });
  }
  // Adds several futures. Throws Error, and adds none, if one of them is empty.
  void add(std::vector<Future<T>> futures) {
    for (const auto& future : futures) static_cast<void>(future.cell_pointer());
    for (auto& future : futures) add(std::move(future));
  }

  // Waits for the next task that finishes and returns its future, or std::nullopt if all have been returned. Throws
  // TimeoutError.
  std::optional<Future<T>> next() {
    const auto over = [this] {
      state_->mutex.assume_held();
      return state_->left == 0 || !state_->ready.empty();
    };
    const bool ready = detail::wait_in_task(state_->mutex, state_->changed, state_->deadline, over);
    if (!ready && std::chrono::steady_clock::now() < state_->deadline) detail::throw_stopped();
    return state_->take();
  }

  // Returns the next future without blocking. Completes with void(std::exception_ptr, std::optional<Future<T>>).
  // If Asio cancels the wait, the tasks continue, and no future is lost.
  template <class Token = asio::use_awaitable_t<>>
  auto async_next(Token&& token = {}) {
    return detail::start_wait<std::optional<Future<T>>>([state = state_](const Wait& wait) { state->tell_next(wait); },
                                                        std::forward<Token>(token));
  }

  // The end of the range.
  struct End {};
  // Calls next() for each step of a loop.
  class Iterator {
   public:
    explicit Iterator(AsCompleted* from) : from_(from), now_(from->next()) {}
    const Future<T>& operator*() const { return *now_; }
    Iterator& operator++() {
      now_ = from_->next();
      return *this;
    }
    bool operator==(End) const { return !now_; }

   private:
    AsCompleted* from_;
    std::optional<Future<T>> now_;
  };
  // Waits for the first future of a loop.
  Iterator begin() { return Iterator(this); }
  // Ends a loop when all futures have been returned.
  End end() const { return {}; }

 private:
  using Wait = detail::PendingPtr<std::optional<Future<T>>>;

  struct State : std::enable_shared_from_this<State> {
    explicit State(Interval time) : timeout{time}, deadline(detail::deadline_after(time)) {}

    const Duration timeout;
    const std::chrono::steady_clock::time_point deadline;
    detail::Mutex mutex;
    std::condition_variable changed;
    std::deque<Future<T>> ready PENSTOCK_GUARDED_BY(mutex);
    std::size_t left PENSTOCK_GUARDED_BY(mutex) = 0;         // futures that next() has not returned
    Wait waiter PENSTOCK_GUARDED_BY(mutex);                  // the handler of async_next()
    std::shared_ptr<void> alarm PENSTOCK_GUARDED_BY(mutex);  // calls it at the deadline

    void settled(const Future<T>& future) {
      detail::UniqueLock lock(mutex);
      ready.push_back(future);
      changed.notify_one();
      lock.unlock();
      wake();
    }
    std::optional<Future<T>> take() {
      const detail::MutexLock lock(mutex);
      if (left == 0) return std::nullopt;
      if (ready.empty()) throw detail::not_completed(timeout, left);
      Future<T> next = std::move(ready.front());
      ready.pop_front();
      --left;
      return next;
    }

    // Completes the wait when a task has finished, at the deadline, or at once if no future is left.
    void tell_next(const Wait& wait) {
      detail::UniqueLock lock(mutex);
      waiter = wait;
      if (left == 0 || !ready.empty()) {
        lock.unlock();
        return wake();
      }
      if (timeout == Interval::kLongest) return;
      alarm = detail::call_at(deadline, [weak = this->weak_from_this()] {
        if (const auto late = weak.lock()) late->wake();
      });
    }
    // The future is taken only when the handler runs, so a cancelled wait takes none.
    void wake() {
      detail::UniqueLock lock(mutex);
      if (!waiter || (left > 0 && ready.empty() && std::chrono::steady_clock::now() < deadline)) return;
      const Wait wait = std::move(waiter);
      lock.unlock();
      wait->complete([self = this->shared_from_this()] { return std::make_tuple(self->take()); });
    }
  };
  std::shared_ptr<State> state_;
};

// Returns these futures in the order in which their tasks finish.
template <class T>
AsCompleted<T> as_completed(std::vector<Future<T>> futures, Interval timeout = Interval::kLongest) {
  return AsCompleted<T>(std::move(futures), timeout);
}

// Returns the futures of a list in braces in the order in which their tasks finish.
template <class T>
AsCompleted<T> as_completed(std::initializer_list<Future<T>> futures, Interval timeout = Interval::kLongest) {
  return AsCompleted<T>(futures, timeout);
}

}  // namespace penstock
