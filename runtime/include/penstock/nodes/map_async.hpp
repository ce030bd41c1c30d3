// s.map_async(f, parallelism, args...): like map() with a coroutine, but runs up to `parallelism` calls at a time.
//
//   in   -1-2-3---------|
//   out  ------a-bc-----|      map_async(f, 2): f(3) starts when `a` has been delivered
//
// Results are emitted in the order of the elements, one after the other. An element occupies a slot from the start of
// its call until its result has been delivered. A slow call or a slow sink therefore delays the elements after it. The
// end of the stream waits for all results.
//
// In a cycle, an element that comes back to the node waits for a slot, but its emit() does not, because that would be a
// deadlock.
//
// Parameters:
// - f: a function that returns asio::awaitable<R>.
// - parallelism: the number of slots. At least 1. Default: 1.
// - args...: extra arguments, which f receives after the element.
//
// Errors: throws Error if parallelism is 0 or negative. If f throws, the node's error policy handles the exception
// (failure.hpp). By default, the graph's error handler receives it, and the next drain() throws it.
//
// Thread safety: f runs on the graph's loop and must not block it. Any thread except the loop's own may call emit().
// emit() blocks until the call of f has started.
//
// Example:
//
//   urls.map_async(fetch, 10).sink(store_page);
#pragma once

#include <algorithm>
#include <deque>
#include <optional>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/awaited_call.hpp"
#include "penstock/detail/nodes/while_running.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/map.hpp"

namespace penstock {
namespace detail {

template <class T, class R>
class MapAsyncNode : public Operator<MapAsyncNode<T, R>, T, R> {
 public:
  MapAsyncNode(NodeContext context, std::size_t parallelism, AwaitedCall<T, R> call, const char* kind = "map_async")
      : Operator<MapAsyncNode, T, R>(std::move(context), Stateless{kind}, one_to_one(kAwaitingNode)),
        parallelism_(parallelism),
        call_(std::move(call)) {}

  void start() override { this->need_loop({}); }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    items_.push_back({keep<T>(std::forward<U>(value)), delivery.stamp(), {}, {}, {}, false});
    if (!in_hand_.includes(delivery)) items_.back().delivery = delivery.hold();
    backlog_.entered(this->graph());
    start_functions();
  }

  void mark_now(Mark mark, Delivery& delivery) override { backlog_.pass(*this, mark, delivery); }

  // The running functions still use their arguments.
  void dismantle() override {
    while (items_.size() > started_) items_.pop_back();
    for (Item& item : items_) {
      item.delivery = {};
      item.stamp = {};
    }
    backlog_.abandon();
  }

  NodeBase::Holdup holdup() const override {
    if (items_.empty()) return {};
    const auto last = items_.begin() + static_cast<std::ptrdiff_t>(started_);
    if (std::all_of(items_.begin(), last, [](const Item& item) { return item.done; })) return {.why = "is full"};
    return {.why = "awaits its functions", .from_outside = true};
  }
  std::size_t queued_elements() const override { return backlog_.size(); }

 private:
  struct Item {
    T value;
    Stamp stamp;
    Delivery delivery;  // of the emit() that waits until the function starts
    std::optional<R> result;
    std::exception_ptr error;
    bool done;
  };

  void start_functions() {
    while (started_ < std::min(items_.size(), parallelism_)) start_function(items_[started_++]);
  }

  void start_function(Item& item) {
    auto self = this->life()->pin();
    if (!self) return;
    // Keeps the graph and the node, which owns the function and its argument, while the coroutine runs.
    spawn_in_pool(
        *this->loop(), run_function(this, &item),
        [running = WhileRunning<MapAsyncNode>(*this, std::move(self)), &item](std::exception_ptr error) mutable {
          if (error) item.error = std::move(error);
          item.done = true;
          running.over([](MapAsyncNode& node) { node.send_results(); });
        });
  }

  static asio::awaitable<void> run_function(MapAsyncNode* self, Item* item) {
    { const Delivery started = std::move(item->delivery); }
    item->error =
        co_await self->call_.run(*self, item->value, [item](R&& result) { item->result.emplace(std::move(result)); });
  }

  void send_results() {
    if (sending_) return;
    sending_ = true;
    while (!items_.empty() && items_.front().done) {
      const bool delivered = deliver(
          *this, in_hand_, std::move(items_.front().stamp),
          [this](Delivery& delivery) { send(items_.front(), delivery); },
          [this] {
            leave();
            sending_ = false;
            send_results();
          });
      if (!delivered) return;
      leave();
    }
    sending_ = false;
  }

  void send(Item& item, Delivery& delivery) {
    if (item.error) {
      this->give_up(std::move(item.error), call_.element(*this, item.value), delivery);
    } else {
      this->push_down(std::move(*item.result), delivery);
    }
  }

  // Gives the slot of the first item to the next one.
  void leave() {
    items_.pop_front();
    --started_;
    start_functions();
    backlog_.left(*this);
  }

  const std::size_t parallelism_;
  const AwaitedCall<T, R> call_;
  std::deque<Item> items_;   // may exceed parallelism_ by the number of emit() calls that wait
  std::size_t started_ = 0;  // how many of them, from the front, have a running or finished function
  InHand in_hand_;
  bool sending_ = false;
  Backlog backlog_;
};

}  // namespace detail

template <class T>
template <class F, class... Extra>
auto Stream<T>::make_map_async(F function, Size parallelism, Extra... extra) const {
  using Result = detail::CallResult<F, T, detail::Stored<Extra>...>;
  using Awaitable = detail::IsAwaitable<Result>;
  static_assert(Awaitable::value || !detail::Known<Result>,
                "map_async() needs a function that returns asio::awaitable<R>; use map() for others");
  const std::size_t calls = parallelism.at_least(1, "map_async(): parallelism");
  if constexpr (!Awaitable::value) {
    return detail::refused_stream();
  } else if constexpr (std::is_void_v<typename Awaitable::Value>) {
    static_assert(!Awaitable::value, "map_async() needs an awaitable with a value; use sink()");
    return detail::refused_stream();
  } else if constexpr (sizeof...(Extra) > 0) {
    return make_map_async(detail::with_extra(std::move(function), std::move(extra)...), parallelism);
  } else if constexpr (detail::NeedsOwningResult<F, T, typename Awaitable::Value>) {
    return make_map_async(detail::WithOwningResult<F, T>{std::move(function)}, parallelism);
  } else {
    using Value = typename Awaitable::Value;
    return handle(attach<detail::MapAsyncNode<T, Value>>(calls, detail::AwaitedCall<T, Value>(std::move(function))));
  }
}

}  // namespace penstock
