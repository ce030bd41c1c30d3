// s.delay(interval, options): emits each element `interval` after its arrival. The time between elements stays the
// same.
//
//   in   -1-2----3----|
//   out  ---1-2----3--|      delay(2)
//
// If nodes downstream are busy, later elements wait; none is dropped. The node holds the tokens (token.hpp) of its
// elements. drain() and the end of the stream wait for all of them.
//
// Parameters:
// - interval: the delay. At least 0.
// - options.limit: the number of elements that the node holds before emit() blocks. At least 1. Default: 65,536.
// - options.loop: the event loop of the graph. A second, different loop throws LoopError. Default: the graph's loop or,
//   if it has none, default_loop().
//
// Errors: throws Error if the interval is negative or the limit is 0 or negative. Exceptions of nodes downstream do not
// reach emit(): the graph's error handler receives them, and the next drain() throws the first one.
//
// Thread safety: any thread except the loop's own may call emit(). emit() blocks only while the node holds
// options.limit elements.
//
// Example:
//
//   events.delay(5s).sink(process);
#pragma once

#include <deque>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock {
namespace detail {

template <class T>
class DelayNode : public Operator<DelayNode<T>, T, T> {
 public:
  DelayNode(NodeContext context, Duration interval, std::size_t limit, const LoopRef& loop)
      : Operator<DelayNode, T, T>(std::move(context), "delay"), interval_(interval), limit_(limit) {
    this->need_loop(loop);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    Item item{this->loop()->now() + interval_, keep<T>(std::forward<U>(value)), delivery.token(), {}};
    if (queue_.size() >= limit_ && !in_hand_.includes(delivery)) {
      item.delivery = delivery.hold();
    }
    queue_.push_back(std::move(item));
    wake();
  }

  void end_now(Delivery& delivery) override {
    if (!busy_) return this->end_down(delivery);
    end_ = delivery.hold();
    ended_ = true;
  }

  NodeBase::Holdup holdup() const override {
    if (queue_.size() <= limit_) return {};
    return {.why = "is full"};
  }

 private:
  struct Item {
    TimePoint due;
    T value;
    Token token;
    Delivery delivery;  // of the emit() that waits for a slot
  };

  void wake() {
    if (busy_) return;
    busy_ = true;
    flight_ = Flight(this->graph());
    this->loop()->call_at(queue_.front().due, this->while_alive(method<&DelayNode::pump>(this)));
  }

  void pump() {
    TimePoint now = this->loop()->now();
    while (!queue_.empty()) {
      if (queue_.front().due > now) now = this->loop()->now();  // read once for all elements that are due
      if (queue_.front().due > now) {
        this->loop()->call_at(queue_.front().due, this->while_alive(method<&DelayNode::pump>(this)));
        return;
      }
      const bool delivered = deliver(
          *this, in_hand_, std::move(queue_.front().token),
          [&](Delivery& d) { this->push_down(take_front(queue_, limit_), d); }, method<&DelayNode::pump>(this));
      if (!delivered) return;
    }
    busy_ = false;
    flight_ = {};
    if (!ended_) return;
    this->end_down(end_);
    end_ = {};
  }

  const Duration interval_;
  const std::size_t limit_;
  std::deque<Item> queue_;
  InHand in_hand_;
  bool busy_ = false;
  Flight flight_;
  bool ended_ = false;
  Delivery end_;
};

}  // namespace detail

template <class T>
Stream<T> Stream<T>::delay(Interval interval) const {
  return delay(interval, DelayOptions{});
}

template <class T>
Stream<T> Stream<T>::delay(Interval interval, DelayOptions options) const {
  return handle(attach<detail::DelayNode<T>>(interval.not_negative("delay(): the interval"),
                                             options.limit.at_least(1, "delay(): limit"), options.loop));
}

}  // namespace penstock
