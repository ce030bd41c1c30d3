// s.debounce(interval, options): emits an element when no other has followed it for `interval`. So it emits only the
// last event of each burst.
//
//   in   -1-2-3--------4----5-|
//   out  ---------3--------4--5|      debounce(4)
//
// If nodes downstream are busy at that time, the element waits for them. A newer element still replaces it. The token
// (token.hpp) of a dropped element is released at once. The end of the stream emits the last element without waiting
// for the interval.
//
// Parameters:
// - interval: the quiet time after an element. At least 0.
// - options.loop: the event loop of the graph. A second, different loop throws LoopError. Default: the graph's loop or,
//   if it has none, default_loop().
//
// Errors: throws Error if the interval is negative. Exceptions of nodes downstream do not reach emit(): the graph's
// error handler receives them, and the next drain() throws the first one.
//
// Thread safety: any thread except the loop's own may call emit(). emit() never waits for nodes downstream.
//
// Example:
//
//   keystrokes.debounce(300ms).sink(search);
#pragma once

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/newest.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class T>
class DebounceNode : public Operator<DebounceNode<T>, T, T> {
 public:
  DebounceNode(NodeContext context, Duration interval, const LoopRef& loop)
      : Operator<DebounceNode, T, T>(std::move(context), "debounce"), interval_(interval) {
    this->need_loop(loop);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    T kept = keep<T>(std::forward<U>(value));
    due_ = this->loop()->now() + interval_;
    if (!busy_) {
      busy_ = true;
      flight_ = Flight(this->graph());
      arm();
    }
    newest_.set(std::move(kept), delivery.token());
  }

  void end_now(Delivery& delivery) override {
    if (!busy_) return this->end_down(delivery);
    end_ = delivery.hold();
    ended_ = true;
    if (!armed_) return;
    this->loop()->cancel(timer_);
    pump();
  }

 private:
  // One timer serves a whole burst. When it fires, `due_` may be later than at its start.
  void arm() {
    armed_ = true;
    timer_ = this->loop()->call_at(due_, this->while_alive(method<&DebounceNode::pump>(this)));
  }

  void pump() {
    armed_ = false;
    while (newest_) {
      if (!ended_ && this->loop()->now() < due_) return arm();
      const bool delivered = deliver(
          *this, newest_.take_token(), [&](Delivery& d) { this->push_down(newest_.take(), d); },
          method<&DebounceNode::pump>(this));
      if (!delivered) return;
    }
    busy_ = false;
    flight_ = {};
    if (!ended_) return;
    this->end_down(end_);
    end_ = {};
  }

  const Duration interval_;
  Newest<T> newest_;
  TimePoint due_{};  // when the newest element may leave
  bool busy_ = false;
  bool armed_ = false;
  Loop::Timer timer_;
  Flight flight_;
  bool ended_ = false;
  Delivery end_;
};

}  // namespace detail

template <class T>
Stream<T> Stream<T>::debounce(Interval interval, TimeOptions options) const {
  return handle(attach<detail::DebounceNode<T>>(interval.not_negative("debounce(): the interval"), options.loop));
}

}  // namespace penstock
