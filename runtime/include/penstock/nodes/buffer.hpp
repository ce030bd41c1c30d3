// s.buffer(n, options): puts a queue of n elements between the nodes upstream and downstream, so that emit() does not
// wait for a slow sink.
//
//   in   -1-2-3------4--|
//   out  --1---2---3---4---|      with a slow sink downstream
//
// The queue holds the tokens (token.hpp) of its elements. drain() and the end of the stream wait until it is empty. In
// a cycle, an element that comes back to the buffer enters it even if it is full, because waiting would be a deadlock.
//
// Parameters:
// - n: the size of the queue. At least 1.
// - options.loop: the event loop of the graph. A second, different loop throws LoopError. Default: the graph's loop or,
//   if it has none, default_loop().
//
// Errors: throws Error if n is 0 or negative. Exceptions of nodes downstream do not reach emit(): the graph's error
// handler receives them, and the next drain() throws the first one.
//
// Thread safety: any thread except the loop's own may call emit(). emit() returns when the element is in the queue. It
// blocks only while the queue is full.
//
// Example:
//
//   source.buffer(1000).sink(write_to_disk);
#pragma once

#include <deque>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock {
namespace detail {

template <class T>
class BufferNode : public Operator<BufferNode<T>, T, T> {
 public:
  BufferNode(NodeContext context, std::size_t size, const LoopRef& loop)
      : Operator<BufferNode, T, T>(std::move(context), "buffer"), size_(size) {
    this->need_loop(loop);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    if (queue_.size() < size_ || in_hand_.includes(delivery)) {
      queue_.push_back({keep<T>(std::forward<U>(value)), delivery.token(), {}});
    } else {
      queue_.push_back({keep<T>(std::forward<U>(value)), delivery.token(), delivery.hold()});
    }
    wake();
  }

  void end_now(Delivery& delivery) override {
    if (!busy_) return this->end_down(delivery);
    end_ = delivery.hold();
    ended_ = true;
  }

  NodeBase::Holdup holdup() const override {
    if (queue_.size() <= size_) return {};
    return {.why = "is full"};
  }

 private:
  struct Item {
    T value;
    Token token;
    Delivery delivery;  // of the emit() that waits for a slot
  };

  // Delivers from a separate callback, so that the emit() that filled the queue does not wait for the delivery.
  void wake() {
    if (busy_) return;
    busy_ = true;
    flight_ = Flight(this->graph());
    this->loop()->post(this->while_alive(method<&BufferNode::pump>(this)));
  }

  void pump() {
    while (!queue_.empty()) {
      const bool delivered = deliver(
          *this, in_hand_, std::move(queue_.front().token),
          [&](Delivery& d) { this->push_down(take_front(queue_, size_), d); }, method<&BufferNode::pump>(this));
      if (!delivered) return;
    }
    busy_ = false;
    flight_ = {};
    if (!ended_) return;
    this->end_down(end_);
    end_ = {};
  }

  const std::size_t size_;
  std::deque<Item> queue_;  // may exceed size_ by the number of emit() calls that wait
  InHand in_hand_;
  bool busy_ = false;
  Flight flight_;
  bool ended_ = false;
  Delivery end_;
};

}  // namespace detail

template <class T>
Stream<T> Stream<T>::buffer(Size n) const {
  return buffer(n, TimeOptions{});
}

template <class T>
Stream<T> Stream<T>::buffer(Size n, TimeOptions options) const {
  return handle(attach<detail::BufferNode<T>>(n.at_least(1, "buffer(): n"), options.loop));
}

}  // namespace penstock
