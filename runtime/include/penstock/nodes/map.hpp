// s.map(f, args...): calls f(x, args...) for each element x and emits the result.
//
//   in   -1--2--3--|
//   out  -2--3--4--|      map(x + 1)
//
// f may return asio::awaitable<R>. The node then runs f on the graph's event loop and awaits one call at a time, in
// order. To run several calls at a time, use map_async().
//
// Parameters:
// - f: a function R(const T&). It may also take a T&&, for example to move elements that cannot be copied. A mutable
//   lambda does not compile; use accumulate() to keep a state.
// - args...: extra arguments, which f receives after the element.
//
// Errors: if f throws, the node's error policy handles the exception (failure.hpp); by default, emit() throws it.
//
// Thread safety: f runs on the thread that calls emit(); only one thread at a time may call it. In a graph with a loop,
// f runs on the loop's thread, and any other thread may call emit(). emit() blocks until the result has been delivered.
//
// Example:
//
//   source.map([](int x) { return x + 1; }).sink(print);
#pragma once

#include <deque>

#include "penstock/detail/graph/backlog.hpp"
#include "penstock/detail/graph/viewed_input.hpp"
#include "penstock/detail/nodes/awaited_call.hpp"
#include "penstock/detail/nodes/owning_result.hpp"
#include "penstock/detail/nodes/while_running.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class F, class T, class R>
class MapNode : public Operator<MapNode<F, T, R>, T, R> {
 public:
  MapNode(NodeContext context, F function)
      : Operator<MapNode, T, R>(std::move(context), Stateless{"map"},
                                {.elements = ElementUse::kConsumes,
                                 .keeps_no_views = !MayRefer<R>,
                                 .ignores_watermarks = true,
                                 .is_one_to_one = true}),
        function_(std::move(function)) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) noexcept(!kMayViewInput) {
    if constexpr (kMayViewInput) {
      input_.lend(*this, std::forward<U>(value), delivery, [&](const T& input) { map(input, delivery); });
    } else {
      map(std::forward<U>(value), delivery);
    }
  }

 private:
  static constexpr bool kMayViewInput = MayRefer<R> && ElementCall<F, T>::kFit == Fit::kConst;

  template <class U>
  [[gnu::always_inline]] void map(U&& value, Delivery& delivery) {
    call_user(
        *this, delivery, [&]() -> R { return call_with(function_, std::forward<U>(value)); },
        [&](R&& result) { this->push_down(std::move(result), delivery); });
  }

  const F function_;
  [[no_unique_address]] InputOf<R> input_;
};

// Awaits one call at a time. The arguments of the next calls wait in a queue with the deliveries of their emit() calls,
// so the queue is never longer than the number of those. Out is R, or Nothing for a sink.
template <class T, class R, class Out>
class AwaitingNode : public Operator<AwaitingNode<T, R, Out>, T, Out> {
 public:
  AwaitingNode(NodeContext context, const char* kind, AwaitedCall<T, R> call)
      : Operator<AwaitingNode, T, Out>(std::move(context), Stateless{kind}, one_to_one(kAwaitingNode)),
        call_(std::move(call)) {}

  void start() override { this->need_loop({}); }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    queue_.push_back({keep<T>(std::forward<U>(value)), delivery.hold()});
    if (backlog_.entered()) run_front();
  }

  void mark_now(Mark mark, Delivery& delivery) override { backlog_.pass(*this, mark, delivery); }

  // The running function still uses its argument.
  void dismantle() override {
    while (queue_.size() > 1) queue_.pop_back();
    if (!queue_.empty()) queue_.front().delivery = {};
    backlog_.abandon();
  }

  NodeBase::Holdup holdup() const override {
    if (queue_.empty()) return {};
    return {.why = "awaits its function", .from_outside = true};
  }

 private:
  struct Item {
    T value;
    Delivery delivery;
  };

  void run_front() {
    auto self = this->life()->pin();
    if (queue_.empty() || !self) return;
    // Keeps the graph and the node, which owns the function and its argument, while the coroutine runs.
    spawn_in_pool(*this->loop(), run_function(this),
                  [running = WhileRunning<AwaitingNode>(*this, std::move(self))](std::exception_ptr error) mutable {
                    running.over([&](AwaitingNode& node) { node.ran_front(std::move(error)); });
                  });
  }

  void ran_front(std::exception_ptr error) {
    // Not an exception of the user's function: run_function() catches those.
    if (error) this->graph()->report(std::move(error));
    const Delivery done = std::move(queue_.front().delivery);  // released last: its emit() may emit again
    queue_.pop_front();
    if (backlog_.left(*this)) run_front();
  }

  static asio::awaitable<void> run_function(AwaitingNode* self) {
    Item& item = self->queue_.front();
    auto error = co_await self->call_.run(*self, item.value, [&]([[maybe_unused]] auto&&... result) {
      if constexpr (!std::is_same_v<Out, Nothing>) self->push_down(std::move(result)..., item.delivery);
    });
    if (error) self->give_up(std::move(error), self->call_.element(*self, item.value), item.delivery);
  }

  const AwaitedCall<T, R> call_;
  std::deque<Item> queue_;
  Backlog backlog_{Backlog::End::kInTurn};
};

}  // namespace detail

template <class T>
template <class F, class... Extra>
auto Stream<T>::make_map(F function, Extra... extra) const {
  using Result = detail::CallResult<F, T, detail::Stored<Extra>...>;
  if constexpr (!detail::Known<Result>) {
    return detail::refused_stream();
  } else if constexpr (std::is_void_v<Result>) {
    static_assert(!std::is_void_v<Result>,
                  "map() needs a function that returns a value; use sink() for one that returns nothing");
    return detail::refused_stream();
  } else if constexpr (sizeof...(Extra) > 0) {
    return make_map(detail::with_extra(std::move(function), std::move(extra)...));
  } else if constexpr (detail::IsAwaitable<Result>::value) {
    using Value = typename detail::IsAwaitable<Result>::Value;
    static_assert(!std::is_void_v<Value>, "map() needs an awaitable with a value; use sink()");
    if constexpr (std::is_void_v<Value>) {
      return detail::refused_stream();
    } else if constexpr (detail::NeedsOwningResult<F, T, Value>) {
      return make_map(detail::WithOwningResult<F, T>{std::move(function)});
    } else {
      return handle(
          attach<detail::AwaitingNode<T, Value, Value>>("map", detail::AwaitedCall<T, Value>(std::move(function))));
    }
  } else {
    return handle(attach<detail::MapNode<F, T, Result>>(std::move(function)));
  }
}

}  // namespace penstock
