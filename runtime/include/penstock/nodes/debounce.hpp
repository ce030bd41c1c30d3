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
      : Operator<DebounceNode, T, T>(std::move(context), "debounce", kSamplingNode), interval_(interval) {
    this->need_loop(loop);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    T kept = keep<T>(std::forward<U>(value));
    due_ = this->loop()->now() + interval_;
    if (!newest_ && backlog_.entered(this->graph())) arm();
    note_unwritten(*this, 1);
    newest_.set(std::move(kept), delivery.stamp());
  }

  void mark_now(Mark mark, Delivery& delivery) override {
    backlog_.pass_or_overtake(*this, mark, delivery);
    if (!armed_ || backlog_.waiting_end() == nullptr) return;
    this->loop()->cancel(timer_);
    pump();
  }

  void saves(SavedState& saved) override {
    newest_.saves(saved, *this);
    saved.time(due_);
    saved.backlog(backlog_, newest_ ? 1 : 0);
  }
  void on_restored(Delivery&) override {
    note_unwritten(*this, newest_ ? 1 : 0);
    delivered();
  }
  std::size_t queued_elements() const override { return backlog_.size(); }

 private:
  // A derived node learns here that the newest element is about to leave.
  virtual void before_emit() {}

  // One timer serves a whole burst. When it fires, `due_` may be later than at its start.
  void arm() {
    armed_ = true;
    timer_ = this->loop()->call_at(due_, this->while_alive(method<&DebounceNode::pump>(this)));
  }

  void pump() {
    armed_ = false;
    const auto push = [this](Delivery& delivery) {
      before_emit();
      note_unwritten(*this, 0);
      this->push_down(newest_.take(), delivery);
    };
    do {
      if (backlog_.waiting_end() == nullptr && this->loop()->now() < due_) return arm();
      if (newest_ && !deliver(*this, newest_.take_stamp(), push, method<&DebounceNode::delivered>(this))) return;
    } while (backlog_.left(*this));
  }

  void delivered() {
    if (backlog_.left(*this)) pump();
  }

  const Duration interval_;
  Newest<T> newest_;
  TimePoint due_{};  // when the newest element may leave
  bool armed_ = false;
  Loop::Timer timer_;
  Backlog backlog_;  // an element that replaces another one takes its position
};

}  // namespace detail

template <class T>
Stream<T> Stream<T>::debounce(Interval interval, TimeOptions options) const {
  return handle(attach<detail::DebounceNode<T>>(interval.not_negative("debounce(): the interval"), options.loop));
}

}  // namespace penstock
