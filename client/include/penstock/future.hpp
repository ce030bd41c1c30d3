// Future<T>: the result of a task that was submitted to the cluster.
//
// A future can be an argument of another task, which then waits for the result:
//
//   auto three = client.submit(add, future, 1);
//   auto text = three.then(print_number, "%d");   // the same as client.submit(print_number, three, "%d")
//
// Copies of a future refer to the same task. A future does not keep its client alive.
//
// A function that returns nothing gives a Future<std::monostate>, which you need not keep: the end of the client waits for
// its task. If the task fails, and neither get() nor status() has told you so, the program fails. See client.hpp.
//
// A result of more than 64 KiB stays on the worker that made it until the last future of the task is gone. get() and
// the workers of other tasks read it from there. If that worker dies, the task runs again when the result is needed.
//
// All functions with the prefix async_ support Asio's cancellation, and then fail with a std::system_error whose code is
// operation_aborted. Their tasks continue, so you can wait again. Only async_get() of a temporary future without copies also cancels its task, as in
// `client.submit(f).async_get() || timer.async_wait(asio::use_awaitable)`.
//
// Errors: get() throws a type derived from TaskError: see task_error.hpp. If the client closes, unfinished tasks fail
// with TaskCancelled, and so does get() for a large result that was not read before. An empty future throws Error.
//
// Thread safety: all members are thread-safe. If a task waits for a future, its thread runs other tasks meanwhile. If
// that task is asked to stop, the wait throws TaskCancelled.
//
// Example:
//
//   auto future = client.submit(increment, 1);
//   int two = future.get();                       // blocks; throws a TaskError if the task failed
//   int also = co_await future.async_get();       // in a coroutine
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "penstock/codec.hpp"
#include "penstock/detail/asio.hpp"
#include "penstock/detail/cell.hpp"
#include "penstock/detail/task_port.hpp"
#include "penstock/detail/tasks/task_host.hpp"
#include "penstock/detail/when_done.hpp"
#include "penstock/error.hpp"
#include "penstock/interval.hpp"
#include "penstock/loop.hpp"
#include "penstock/stream.hpp"  // programs rely on it
#include "penstock/task_error.hpp"

namespace penstock {

// kPending: the task has not finished. kReady: it has a result. kFailed: it has an error.
enum class FutureStatus { kPending, kReady, kFailed };

namespace detail {

// Throws the task's error.
Decoder decoder_of(const Outcome& outcome);
// Throws BadArguments if the bytes did not decode.
void check_decoded(const Decoder& in);

// Throws BadArguments if the bytes do not decode as a T.
template <class T>
T value_of(Decoder&& in) {
  T value = detail::blank<T>();
  in.read(value);
  if (!in.has_read_all()) check_decoded(in);
  return value;
}
// Returns the value of a finished task. Throws its error, or BadArguments.
template <class T>
T value_of(const Outcome& outcome) {
  return value_of<T>(decoder_of(outcome));
}

}  // namespace detail

template <class T>
class Future {
 public:
  using Value = T;

  // Makes an empty future, to which another one can be assigned.
  Future() = default;
  Future(detail::CellPtr cell, std::weak_ptr<detail::TaskPort> port, detail::TaskOptionsPtr options = {})
      : cell_(std::move(cell)), port_(std::move(port)), options_(std::move(options)) {}
  // Makes another handle of the same task.
  Future(const Future& other) : Future(other.cell_, other.port_, other.options_) {
    if (cell_) cell_->is_shared.store(true, std::memory_order_relaxed);
  }
  Future(Future&&) noexcept = default;
  // Lets this future refer to the task of the other one.
  Future& operator=(const Future& other) { return *this = Future(other); }
  Future& operator=(Future&&) noexcept = default;
  ~Future() = default;

  // Waits for the task and returns its result, decoded again in each call. Throws a TaskError if the task failed.
  T get() const {
    wait();
    if (cell().outcome().error) cell().note_read();
    if (cell().outcome().kept.empty()) return detail::value_of<T>(cell().outcome());
    const auto here = detail::here(port_, cell_pointer());
    here->wait();
    return detail::value_of<T>(here->outcome());
  }
  // Waits until the task has a result or an error, and does not throw that error.
  void wait() const { detail::wait_for_cell(port_, *cell_pointer()); }
  // Waits for at most this time. Returns false if the task has not finished by then.
  bool wait_for(Interval time) const { return cell().wait_for(time); }

  // Returns whether the task has finished, without blocking.
  FutureStatus status() const {
    if (!cell().settled()) return FutureStatus::kPending;
    if (!cell().outcome().error) return FutureStatus::kReady;
    cell().note_read();
    return FutureStatus::kFailed;
  }

  // Runs function(result, extra...) on a worker when this task has finished. The same as client.submit(function,
  // future, extra...).
  template <class F = detail::OverloadedFunctionNeedsALambda, class... Extra>
  auto then(const F& function, const Extra&... extra) const;

  // Submits a failed task again, with the same arguments, as a new task. Throws Error if this task has not failed or
  // was never sent to a worker.
  Future retry() const {
    const auto port = port_.lock();
    if (!port)
      throw Error(
          "retry(): the client of this future is closed: keep a Client handle, or submit the task to another client");
    if (!cell().settled() || !cell().outcome().failed) {
      throw Error("retry(): this task has not failed, or was never sent to a worker: check status() first");
    }
    cell().note_read();
    return submitted(port->submit_again(*cell().outcome().failed, detail::deadline_of(detail::options_of(options_))),
                     port_, options_);
  }

  // Cancels the task: get() throws TaskCancelled, unless the task has finished. A running task is asked to stop
  // (this_task.hpp), and has TaskOptions::grace for that. A queued task does not start.
  void cancel() const {
    if (auto port = port_.lock()) port->cancel(cell_pointer());
  }

  // Gets the result without blocking. Completes with void(std::exception_ptr, T). T must be default-constructible.
  // If Asio cancels the wait, the task continues.
  template <class Token = asio::use_awaitable_t<>>
  auto async_get(Token&& token = {}) const& {
    return detail::start_wait<T>(Getting{port_, cell_pointer(), false}, std::forward<Token>(token));
  }
  // The same for a temporary future, or after std::move(). If Asio cancels the wait, that also cancels the task,
  // unless the future was ever copied or passed to another task.
  template <class Token = asio::use_awaitable_t<>>
  auto async_get(Token&& token = {}) const&& {
    return detail::start_wait<T>(Getting{port_, cell_pointer(), true}, std::forward<Token>(token));
  }

  // ---- for the library ----
  // Makes the first future of a new task.
  static Future submitted(detail::CellPtr cell, std::weak_ptr<detail::TaskPort> port, detail::TaskOptionsPtr options) {
    if constexpr (std::is_same_v<T, std::monostate>) detail::note_effect(port, cell);
    return {std::move(cell), std::move(port), std::move(options)};
  }
  const detail::CellPtr& cell_pointer() const {
    if (!cell_) throw Error("this Future is empty: assign to it a Future that submit() returned");
    return cell_;
  }
  const std::weak_ptr<detail::TaskPort>& port() const { return port_; }

 private:
  struct Getting {
    std::weak_ptr<detail::TaskPort> port;
    detail::CellPtr cell;
    bool cancels_task;

    void operator()(const detail::PendingPtr<T>& wait) const {
      if (cancels_task)
        wait->on_cancel = [task = cell, of = port] {
          if (!task->is_shared) Future(task, of).cancel();
        };
      wait->outlast(port);
      detail::when_here(port, cell, [wait](detail::CellPtr here) {
        wait->complete([here = std::move(here)] {
          if (here->outcome().error) here->note_read();
          return std::tuple<T>(detail::value_of<T>(here->outcome()));
        });
      });
    }
  };

  detail::Cell& cell() const { return *cell_pointer(); }

  detail::CellPtr cell_;
  std::weak_ptr<detail::TaskPort> port_;
  detail::TaskOptionsPtr options_;  // of the task, and of the tasks that then() adds
};

namespace detail {
template <class T>
inline constexpr bool kIsFuture = false;
template <class T>
inline constexpr bool kIsFuture<Future<T>> = true;
}  // namespace detail

// Waits until all tasks have a result or an error.
template <class T>
void wait(const std::vector<Future<T>>& futures) {
  for (const auto& future : futures) future.wait();
}
// Waits until one of the tasks has finished or failed, and returns its index. Throws Error if there are no futures. Several
// threads may wait for the same futures. Each call looks at all of them, so use as_completed() to take them one by one.
template <class T>
std::size_t wait_first(const std::vector<Future<T>>& futures);
// Waits for all tasks for at most this time. Returns false if some have not finished by then.
template <class T>
bool wait_for(const std::vector<Future<T>>& futures, Interval time) {
  const auto end = detail::end_after(time);
  return std::all_of(futures.begin(), futures.end(), [end](const Future<T>& future) {
    return future.wait_for(end - std::chrono::steady_clock::now());
  });
}

namespace detail {

template <class T>
void check_not_empty(const std::vector<Future<T>>& futures) {
  if (futures.empty()) throw Error("wait_first(): the vector of futures is empty");
}

// Calls then(index) once, with the index of the first future that settles.
template <class T>
void when_first(const std::vector<Future<T>>& futures, std::function<void(std::size_t)> then) {
  check_not_empty(futures);
  const auto first = std::make_shared<FirstSettled>(std::move(then));
  // Most calls find a finished task, and need no watchers.
  for (std::size_t i = 0; i < futures.size(); ++i) {
    if (futures[i].cell_pointer()->settled()) return first->tell(i);
  }
  for (std::size_t i = 0; i < futures.size() && !first->is_over(); ++i) futures[i].cell_pointer()->watch(first, i);
}

// Calls then() when all futures have settled.
template <class T>
void when_all(const std::vector<Future<T>>& futures, std::function<void()> then) {
  const auto missing = std::make_shared<std::atomic<std::size_t>>(futures.size() + 1);
  const auto count_down = [missing, then = std::move(then)] {
    if (--*missing == 0) then();
  };
  for (const auto& future : futures) future.cell_pointer()->watch(count_down);
  count_down();
}

}  // namespace detail

template <class T>
std::size_t wait_first(const std::vector<Future<T>>& futures) {
  detail::check_not_empty(futures);
  return detail::wait_for_first_cell(futures.front().port(), futures.size(),
                                     [&futures](std::size_t i) -> detail::Cell& { return *futures[i].cell_pointer(); });
}

// Waits for all tasks without blocking. Completes with void(std::exception_ptr).
template <class T, class Token = asio::use_awaitable_t<>>
auto async_wait(std::vector<Future<T>> futures, Token&& token = {}) {
  return detail::when_done<>(
      [all = std::move(futures)](detail::Done<> done) {
        detail::when_all(all, [done = std::move(done)] { done(nullptr); });
      },
      std::forward<Token>(token));
}
// Waits for the first task without blocking. Completes with void(std::exception_ptr, std::size_t), where the number is
// the index of the future.
template <class T, class Token = asio::use_awaitable_t<>>
auto async_wait_first(std::vector<Future<T>> futures, Token&& token = {}) {
  return detail::when_done<std::size_t>(
      [all = std::move(futures)](detail::Done<std::size_t> done) {
        detail::when_first(all, [done = std::move(done)](std::size_t index) { done(nullptr, index); });
      },
      std::forward<Token>(token));
}

// Gets all results without blocking. Completes with void(std::exception_ptr, std::vector<T>): the results in order, or
// the first error in that order.
template <class T, class Token = asio::use_awaitable_t<>>
auto async_gather(std::vector<Future<T>> futures, Token&& token = {}) {
  return detail::start_wait<std::vector<T>>(
      [all = std::move(futures)](const detail::PendingPtr<std::vector<T>>& wait) {
        if (!all.empty()) wait->outlast(all.front().port());
        struct Gathering {
          std::vector<detail::CellPtr> cells;
          std::atomic<std::size_t> missing;
        };
        const std::shared_ptr<Gathering> state(
            new Gathering{std::vector<detail::CellPtr>(all.size()), {all.size() + 1}});
        const auto one_is_there = [state, wait] {
          if (--state->missing > 0) return;
          wait->complete([cells = std::move(state->cells)] {
            std::vector<T> values;
            values.reserve(cells.size());
            for (const auto& cell : cells) cell->note_read();
            for (const auto& cell : cells) values.push_back(detail::value_of<T>(cell->outcome()));
            return std::tuple<std::vector<T>>(std::move(values));
          });
        };
        for (std::size_t i = 0; i < all.size(); ++i) {
          detail::when_here(all[i].port(), all[i].cell_pointer(), [state, one_is_there, i](detail::CellPtr cell) {
            state->cells[i] = std::move(cell);
            one_is_there();
          });
        }
        one_is_there();
      },
      std::forward<Token>(token));
}

}  // namespace penstock

#include "penstock/as_completed.hpp"
#include "penstock/detail/mutex.hpp"
