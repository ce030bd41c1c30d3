// s.latest(options): keeps only the newest element while nodes downstream are busy, and drops older ones.
//
//   in   -1-2-3-4-5------|
//   out  -1----3----5----|      with a slow sink downstream
//
// The last element is never dropped: drain() and the end of the stream wait for it. The token (token.hpp) of a dropped
// element is released at once.
//
// Parameters:
// - options.loop: the event loop of the graph. A second, different loop throws LoopError. Default: the graph's loop or,
//   if it has none, default_loop().
//
// Errors: exceptions of nodes downstream do not reach emit(): the graph's error handler receives them, and the next
// drain() throws the first one.
//
// Thread safety: any thread except the loop's own may call emit(). emit() never waits for nodes downstream.
//
// Example:
//
//   positions.latest().sink(draw);
#pragma once

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/newest.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class T>
class LatestNode : public Operator<LatestNode<T>, T, T> {
 public:
  LatestNode(NodeContext context, const LoopRef& loop)
      : Operator<LatestNode, T, T>(std::move(context), "latest", kSamplingNode) {
    this->need_loop(loop);
  }

  // Delivers from a separate callback, so that emit() does not wait for the delivery.
  template <class U>
  void receive(U&& value, Delivery& delivery) {
    T kept = keep<T>(std::forward<U>(value));
    if (!newest_ && backlog_.entered(this->graph())) {
      this->loop()->post(this->while_alive(method<&LatestNode::pump>(this)));
    }
    note_unwritten(*this, 1);
    newest_.set(std::move(kept), delivery.stamp());
  }

  void mark_now(Mark mark, Delivery& delivery) override { backlog_.pass_or_overtake(*this, mark, delivery); }

  void saves(SavedState& saved) override {
    newest_.saves(saved, *this);
    saved.backlog(backlog_, newest_ ? 1 : 0);
  }
  void on_restored(Delivery&) override {
    note_unwritten(*this, newest_ ? 1 : 0);
    delivered();
  }
  std::size_t queued_elements() const override { return backlog_.size(); }

 private:
  void pump() {
    const auto push = [this](Delivery& delivery) {
      note_unwritten(*this, 0);
      this->push_down(newest_.take(), delivery);
    };
    do {
      if (newest_ && !deliver(*this, newest_.take_stamp(), push, method<&LatestNode::delivered>(this))) return;
    } while (backlog_.left(*this));
  }

  void delivered() {
    if (backlog_.left(*this)) pump();
  }

  Newest<T> newest_;
  Backlog backlog_;  // an element that replaces another one takes its position
};

}  // namespace detail

template <class T>
Stream<T> Stream<T>::latest(TimeOptions options) const {
  return handle(attach<detail::LatestNode<T>>(options.loop));
}

}  // namespace penstock
