#include "penstock/detail/loop/coroutine.hpp"

#include <asio/associated_cancellation_slot.hpp>
#include <asio/associated_executor.hpp>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/error.hpp>
#include <asio/post.hpp>
#include <asio/use_awaitable.hpp>
#include <optional>
#include <system_error>
#include <utility>
#include "runtime/loop/turn.hpp"

namespace penstock::detail {
namespace {

// Calls the handler either when the awaited event happens or when the wait is cancelled.
template <class Handler>
class HandlerWait : public Wait, public std::enable_shared_from_this<HandlerWait<Handler>> {
 public:
  explicit HandlerWait(Handler handler) : handler_(std::move(handler)) {}

  void allow_cancellation(absl::AnyInvocable<void()> cancelled) override {
    auto slot = asio::get_associated_cancellation_slot(*handler_);
    if (!slot.is_connected()) return;
    cancelled_ = std::move(cancelled);
    // A weak reference, so that a loop that ends and drops the other completion also destroys the handler.
    slot.assign([wait = this->weak_from_this()](asio::cancellation_type) {
      const auto self = wait.lock();
      if (!self || !self->handler_) return;
      self->cancelled_();
      self->cut_short();
    });
  }

  bool waiting() const override { return handler_.has_value(); }

  void complete() override {
    if (!handler_) return;
    asio::get_associated_cancellation_slot(*handler_).clear();
    take()(std::error_code());
  }

 private:
  Handler take() {
    Handler handler = std::move(*handler_);
    handler_.reset();
    return handler;
  }
  void cut_short() {
    auto handler = take();
    auto executor = asio::get_associated_executor(handler);
    asio::post(executor, [handler = std::move(handler)]() mutable {
      std::move(handler)(std::error_code(asio::error::operation_aborted));
    });
  }

  std::optional<Handler> handler_;
  absl::AnyInvocable<void()> cancelled_;
};

}  // namespace

void spawn(Loop& loop, asio::awaitable<void> body, Loop::Done done, asio::cancellation_slot slot) {
  asio::co_spawn(loop.executor(), std::move(body), asio::bind_cancellation_slot(slot, std::move(done)));
}

asio::awaitable<void> suspend(absl::AnyInvocable<void(std::shared_ptr<Wait>)> begin) {
  auto initiate = [begin = std::move(begin)](auto handler) mutable {
    begin(std::make_shared<HandlerWait<decltype(handler)>>(std::move(handler)));
  };
  return asio::async_initiate<const asio::use_awaitable_t<>, void(std::error_code)>(std::move(initiate),
                                                                                    asio::use_awaitable);
}

asio::awaitable<void> wait_for(std::shared_ptr<Loop> loop, Duration time) {
  return suspend([loop = std::move(loop), time](const std::shared_ptr<Wait>& wait) {
    const auto timer = loop->call_at(loop->now() + time, [wait] { wait->complete(); });
    wait->allow_cancellation([loop, timer] { loop->cancel(timer); });
  });
}

bool is_time_to_yield(const Loop& loop) {
  thread_local LoopTurn turn;
  if (!turn.is_over() || loop.has_virtual_time()) return false;
  turn = {};
  return true;
}

asio::awaitable<void> yield_to(Loop& loop) { return asio::post(loop.executor(), asio::use_awaitable); }

}  // namespace penstock::detail
