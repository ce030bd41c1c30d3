// Turns functions with callbacks into asynchronous operations for any completion token, with Asio's cancellation.
#pragma once

#include <atomic>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/asio.hpp"
#include "penstock/detail/graph/completion.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

// An operation that completes with void(std::exception_ptr, Values...). The Values must be default-constructible.
template <class... Values>
class PendingWait {
 public:
  // Makes the values, or throws. It runs on the handler's executor, and only if the wait is not cancelled by then.
  using Finish = absl::AnyInvocable<std::tuple<Values...>()>;

  virtual ~PendingWait() = default;
  // Thread-safe. Only the first call counts.
  virtual void complete(Finish finish) = 0;
  // Lets the end of this client wait for the handler if it is a plain callback. The program itself decides whether any
  // other handler runs, because it runs the executor. Call it while the operation starts.
  virtual void outlast(const std::weak_ptr<TaskPort>& port) = 0;

  std::function<void()> on_cancel;  // can be set while the operation starts
};

template <class Handler, class... Values>
class PendingHandler final : public PendingWait<Values...>,
                             public std::enable_shared_from_this<PendingHandler<Handler, Values...>> {
 public:
  using Finish = typename PendingWait<Values...>::Finish;

  explicit PendingHandler(Handler handler)
      : executor_(with_work(asio::get_associated_executor(handler))), handler_(std::move(handler)) {}

  void complete(Finish finish) override {
    if (is_posted_.exchange(true)) return;
    // A task may keep this object for long, and the executor must not have work meanwhile.
    const Executor executor = *std::move(executor_);
    executor_.reset();
    asio::post(executor,
               [self = this->shared_from_this(), handler = std::move(handler_), finish = std::move(finish)]() mutable {
                 const std::unique_ptr<AwaitedCallback> awaited = std::move(self->awaited_);
                 if (awaited) awaited->begin();
                 std::tuple<Values...> values;
                 std::exception_ptr error = self->is_decided_.exchange(true) ? aborted_wait() : nullptr;
                 try {
                   if (!error) values = finish();
                 } catch (...) {
                   error = std::current_exception();
                 }
                 finish = nullptr;
                 self.reset();
                 std::apply([&](Values&... each) { std::move(handler)(std::move(error), std::move(each)...); }, values);
               });
  }

  void outlast([[maybe_unused]] const std::weak_ptr<TaskPort>& port) override {
    if constexpr (std::is_same_v<asio::associated_executor_t<Handler>, asio::system_executor>)
      awaited_ = std::make_unique<AwaitedCallback>(port);
  }

  void cancel() {
    if (is_decided_.exchange(true)) return;
    if (this->on_cancel) this->on_cancel();
    complete(nullptr);
  }

 private:
  using Executor = decltype(with_work(asio::get_associated_executor(std::declval<Handler&>())));

  std::optional<Executor> executor_;
  Handler handler_;
  std::unique_ptr<AwaitedCallback> awaited_;
  std::atomic<bool> is_posted_{false};
  std::atomic<bool> is_decided_{false};  // between the result and a cancellation
};

template <class... Values>
using PendingPtr = std::shared_ptr<PendingWait<Values...>>;

// Calls start(wait). An exception from start() completes the operation, because a coroutine could not catch it.
template <class... Values, class Start, class Token>
auto start_wait(Start start, Token&& token) {
  return asio::async_initiate<Token, void(std::exception_ptr, Values...)>(
      []<class Handler>(Handler handler, Start begin) {
        auto slot = asio::get_associated_cancellation_slot(handler);
        const auto wait = std::make_shared<PendingHandler<Handler, Values...>>(std::move(handler));
        if (slot.is_connected()) {
          slot.assign(
              [weak = std::weak_ptr(wait)](asio::cancellation_type) {  // weak, because the handler may own the slot
                if (const auto waiting = weak.lock()) waiting->cancel();
              });
        }
        try {
          begin(wait);
        } catch (...) {
          wait->complete(
              [error = std::current_exception()]() -> std::tuple<Values...> { std::rethrow_exception(error); });
        }
      },
      token, std::move(start));
}

template <class... Values>
using Done = std::function<void(std::exception_ptr, Values...)>;

// Calls start(done), and completes when any thread calls done(). A cancellation ends only the wait.
template <class... Values, class Start, class Token>
auto when_done(Start start, Token&& token) {
  return start_wait<Values...>(
      [start = std::move(start)](const PendingPtr<Values...>& wait) mutable {
        start([wait](std::exception_ptr error, Values... values) {
          wait->complete([error = std::move(error), all = std::tuple<Values...>(std::move(values)...)]() mutable {
            if (error) std::rethrow_exception(error);
            return std::move(all);
          });
        });
      },
      std::forward<Token>(token));
}

}  // namespace penstock::detail
