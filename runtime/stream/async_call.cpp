#include "runtime/stream/async_call.hpp"

#include <asio/error.hpp>
#include <asio/system_executor.hpp>
#include <atomic>
#include <memory>
#include <system_error>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/graph/completion.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock::detail {
namespace {

// An asynchronous emit(), close() or flush(), with its completion handler.
class AsyncCall {
 public:
  AsyncCall(GraphHold hold, Shared<NodeLife> life, Token token, bool closes, StreamAction&& action,
            Completion&& completion)
      : hold_(std::move(hold)),
        life_(std::move(life)),
        flight_(hold_.get()),
        token_(std::move(token)),
        closes_(closes),
        action_(std::move(action)),
        completion_(std::move(completion)) {}

  // Runs as a callback of the loop.
  void operator()() { run(&Completion::tell_here); }
  // Runs inside the initiating call, on the thread where elements pass.
  void run_now() {
    const WriteBurst none(nullptr);  // the handler must learn whether its line was written
    run(&Completion::tell_later);
  }

 private:
  void run(void (Completion::*tell)(std::exception_ptr) &&) {
    Delivery delivery(std::move(token_));
    run_action(action_, *life_, delivery);
    action_ = nullptr;  // destroys the element before the handler is called
    if (!delivery.immediate()) return tell_when_over(std::move(delivery));
    auto error = outcome(*hold_, closes_, delivery.take_error());
    delivery = {};
    hold_ = {};
    flight_ = {};
    (std::move(completion_).*tell)(std::move(error));
  }

  void tell_when_over(Delivery delivery) {
    finish_while_lasts(
        life_->loop(), std::move(delivery),
        [life = life_, hold = std::move(hold_), closes = closes_, done = std::move(completion_).until_later(),
         flight = std::move(flight_)](std::exception_ptr error) mutable {
          const GraphVisit visit(life->graph());
          hold = {};
          flight = {};
          done(outcome(*life->graph(), closes, std::move(error)));
        });
  }

  static std::exception_ptr outcome(Graph& graph, bool closes, std::exception_ptr error) {
    return closes && !error ? graph.take_error() : error;
  }

  GraphHold hold_;  // keeps the graph until the delivery is over
  Shared<NodeLife> life_;
  Flight flight_;
  Token token_;
  bool closes_;
  StreamAction action_;
  Completion completion_;
};

}  // namespace

Loop* running_loop(const NodeLife& life) {
  Loop* const loop = life.loop();
  return loop != nullptr && loop->stayed_in_parent() ? nullptr : loop;
}

void start_async(GraphHold hold, const Shared<NodeLife>& life, Token token, bool closes, StreamAction&& action,
                 Completion&& completion) {
  Loop* const loop = running_loop(*life);  // without one, the action throws the error
  AsyncCall call(std::move(hold), life, std::move(token), closes, std::move(action), std::move(completion));
  if (loop == nullptr) {
    const InlineEmit scope;
    call.run_now();
  } else if (loop->on_loop_thread() && !stack_is_short()) {
    call.run_now();
  } else {
    loop->post(std::move(call));
  }
}

asio::any_io_executor completion_executor(Loop* loop) {
  if (loop != nullptr) return loop->executor();
  if (in_forked_child()) return default_loop()->executor();  // the system executor has no threads here
  return asio::system_executor();
}

Delivery::Done posted_to(const asio::any_io_executor& executor, Delivery::Done handler) {
  return posted_to<asio::any_io_executor, Delivery::Done>(executor, std::move(handler));
}

std::exception_ptr aborted_wait() { return std::make_exception_ptr(std::system_error(asio::error::operation_aborted)); }

absl::AnyInvocable<void(asio::cancellation_type)> Completion::make_cancellable(Shared<Graph> graph) {
  struct Once {
    Delivery::Done tell;
    std::atomic<bool> is_told{false};
    Shared<Graph> graph;
  };
  const auto once = std::make_shared<Once>();
  once->graph = std::move(graph);
  key_ = once.get();
  once->tell = std::exchange(tell_, [once](std::exception_ptr error) {
    if (!once->is_told.exchange(true)) return std::exchange(once->tell, nullptr)(std::move(error));
    if (error) once->graph->report(std::move(error));
  });
  // Weak, because the handler may own the slot.
  return [weak = std::weak_ptr(once)](asio::cancellation_type) {
    const auto waiting = weak.lock();
    if (!waiting || waiting->is_told.exchange(true)) return;
    waiting->graph->end_drain(waiting.get());
    std::exchange(waiting->tell, nullptr)(aborted_wait());
  };
}

void Completion::tell_when_drained(Graph& graph, Loop* loop) && {
  const void* const key = key_;
  graph.when_drained(std::move(*this).until_later(), loop, key);
}

void Completion::tell_later(std::exception_ptr error) && {
  if (loop_ == nullptr) return std::move(tell_)(std::move(error));
  loop_->post([tell = std::move(tell_), error = std::move(error)]() mutable { std::move(tell)(std::move(error)); });
}

Delivery::Done Completion::until_later() && {
  return loop_ == nullptr ? std::move(tell_) : posted_to(loop_->executor(), std::move(tell_));
}

}  // namespace penstock::detail
