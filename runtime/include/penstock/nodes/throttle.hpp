// s.throttle(interval, options): passes an element and drops all others that arrive less than `interval` after it.
//
//   in   -1-23-----4-5--|
//   out  -1--------4----|      throttle(5)
//
// The last elements of a stream may be dropped. To get the newest element at a limited rate, use
// s.latest().rate_limit(interval). The token (token.hpp) of a dropped element is released at once.
//
// Parameters:
// - interval: the time during which other elements are dropped. At least 0.
// - options.loop: the event loop of the graph. A second, different loop throws LoopError. Default: the graph's loop or,
//   if it has none, default_loop().
//
// Errors: throws Error if the interval is negative. emit() throws the exceptions of nodes downstream.
//
// Thread safety: any thread except the loop's own may call emit(). emit() of an element that passes blocks until it has
// been delivered. The others return at once.
//
// Example:
//
//   alarms.throttle(1min).sink(send_mail);
#pragma once

#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class T>
class ThrottleNode : public Operator<ThrottleNode<T>, T, T> {
 public:
  ThrottleNode(NodeContext context, Duration interval, const LoopRef& loop)
      : Operator<ThrottleNode, T, T>(std::move(context), "throttle", kSamplingNode), interval_(interval) {
    this->need_loop(loop);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) noexcept {
    const TimePoint now = this->loop()->now();
    if (now < next_) return;
    next_ = now + interval_;
    this->push_down(std::forward<U>(value), delivery);
  }

  void saves(SavedState& saved) override { saved.time(next_); }

 private:
  const Duration interval_;
  TimePoint next_ = TimePoint::min();
};

}  // namespace detail

template <class T>
Stream<T> Stream<T>::throttle(Interval interval, TimeOptions options) const {
  return handle(attach<detail::ThrottleNode<T>>(interval.not_negative("throttle(): the interval"), options.loop));
}

}  // namespace penstock
