// s.rate_limit(interval, options): emits at most one element in each `interval`. Drops nothing: emit() blocks until its
// element has been delivered.
//
//   in   -123----------4--|
//   out  -1---2---3----4--|      rate_limit(4)
//
// Elements are emitted in the order of the emit() calls. The number of waiting elements is the number of blocked calls.
//
// Parameters:
// - interval: the shortest time between two elements. At least 0. Lost time is not made up, so with an interval below a
//   millisecond, the rate stays noticeably under the limit.
// - options.loop: the event loop of the graph. A second, different loop throws LoopError. Default: the graph's loop or,
//   if it has none, default_loop().
//
// Errors: throws Error if the interval is negative. emit() throws the exceptions of nodes downstream.
//
// Thread safety: any thread except the loop's own may call emit(). emit() blocks until its element has been delivered.
//
// Example:
//
//   requests.rate_limit(100ms).sink(send);  // at most 10 per second
#pragma once

#include <list>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock {
namespace detail {

template <class T>
class RateLimitNode : public Operator<RateLimitNode<T>, T, T> {
 public:
  RateLimitNode(NodeContext context, Duration interval, const LoopRef& loop)
      : Operator<RateLimitNode, T, T>(std::move(context), Stateless{"rate_limit"}, kQueueingNode), interval_(interval) {
    this->need_loop(loop);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    const TimePoint now = this->loop()->now();
    if (waiting_.empty() && now >= next_) {
      next_ = now + interval_;
      this->push_down(std::forward<U>(value), delivery);
      return;
    }
    waiting_.push_back({keep<T>(std::forward<U>(value)), delivery.hold()});
    backlog_.entered();
    arm();
  }

  void mark_now(Mark mark, Delivery& delivery) override { backlog_.pass(*this, mark, delivery); }

  NodeBase::Holdup holdup() const override {
    if (waiting_.empty()) return {};
    return {.why = "lets one element pass at a time"};
  }

 private:
  struct Item {
    T value;
    Delivery delivery;
  };

  void arm() {
    if (armed_) return;
    armed_ = true;
    this->loop()->call_at(next_, this->while_alive(method<&RateLimitNode::release_front>(this)));
  }

  void release_front() {
    armed_ = false;
    std::list<Item> front;
    front.splice(front.begin(), waiting_, waiting_.begin());
    Delivery delivery = std::move(front.front().delivery);
    next_ = this->loop()->now() + interval_;
    guarded(*this, delivery, [&] { this->push_down(T(std::move(front.front().value)), delivery); });
    if (backlog_.left(*this)) arm();
  }

  const Duration interval_;
  TimePoint next_ = TimePoint::min();
  std::list<Item> waiting_;  // one for each emit() that waits; an empty list uses no memory
  bool armed_ = false;
  Backlog backlog_;
};

}  // namespace detail

template <class T>
Stream<T> Stream<T>::rate_limit(Interval interval) const {
  return rate_limit(interval, TimeOptions{});
}

template <class T>
Stream<T> Stream<T>::rate_limit(Interval interval, TimeOptions options) const {
  return handle(attach<detail::RateLimitNode<T>>(interval.not_negative("rate_limit(): the interval"), options.loop));
}

}  // namespace penstock
