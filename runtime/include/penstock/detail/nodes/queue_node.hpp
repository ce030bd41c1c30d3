// The node of buffer() and delay(), which let a producer run ahead of the nodes after them. emit() returns as soon as
// its element is in the queue, and waits only while the queue is full. delay() also keeps each element for a fixed
// time.
#pragma once

#include <cstddef>
#include <deque>
#include <type_traits>
#include <utility>

#include "penstock/detail/calls/local_call.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// Stores elements, and delivers them one at a time from its loop. Above `size` elements, each further one keeps the
// delivery of its emit(), which waits until the element has a slot. With kDelays, each element stays for `interval`,
// and snapshots save the queue. Without it, the node does not read the clock, and a barrier waits behind the elements.
template <class T, bool kDelays>
class QueueNode : public Operator<QueueNode<T, kDelays>, T, T> {
 public:
  QueueNode(NodeContext context, std::size_t size, const LoopRef& loop, Duration interval = {})
      : Operator<QueueNode, T, T>(std::move(context), kDelays ? "delay" : "buffer",
                                  kDelays ? kDelayingNode : kQueueingNode),
        size_(size),
        interval_(interval) {
    this->need_loop(loop);
  }

  // Delivers from a separate callback, so that the emit() that filled the queue does not wait for the delivery.
  template <class U>
  void receive(U&& value, Delivery& delivery) {
    Due due{};
    if constexpr (kDelays) due = this->loop()->now() + interval_;
    queue_.push_back({due, keep<T>(std::forward<U>(value)), delivery.stamp(), {}});
    if (queue_.size() > size_ && !in_hand_.includes(delivery)) queue_.back().delivery = delivery.hold();
    // entered() returns true if the queue was empty, so that no call of pump() is due yet.
    if (backlog_.entered(this->graph())) wake();
  }

  void mark_now(Mark mark, Delivery& delivery) override {
    if (kDelays) {
      backlog_.pass_or_overtake(*this, mark, delivery);
    } else {
      backlog_.pass(*this, mark, delivery);
    }
  }

  void saves([[maybe_unused]] SavedState& saved) override {
    if constexpr (kDelays) {
      const auto elements = saved.elements<T>(*this);
      const std::size_t count = saved.count(queue_.size());
      for (std::size_t i = 0; i < count; ++i) {
        if (saved.is_loading()) {
          queue_.push_back({{}, elements.read(), {}, {}});
        } else {
          elements.write(queue_[i].value);
        }
        saved.time(queue_[i].due);
        saved.numbers(queue_[i].stamp.time);
      }
      saved.backlog(backlog_, count);
    }
  }
  void on_restored(Delivery&) override {
    if constexpr (kDelays) delivered();
  }

  NodeBase::Holdup holdup() const override { return {.why = queue_.size() > size_ ? "is full" : nullptr}; }
  std::size_t queued_elements() const override { return backlog_.size(); }

 private:
  using Due = std::conditional_t<kDelays, TimePoint, Nothing>;
  struct Item {
    [[no_unique_address]] Due due;
    T value;
    Stamp stamp;
    Delivery delivery;  // It belongs to the emit() that waits for a slot.
  };

  // Makes the loop call pump(), as soon as the first element is due.
  void wake() {
    auto callback = this->while_alive(method<&QueueNode::pump>(this));
    if constexpr (kDelays) {
      this->loop()->call_at(queue_.front().due, std::move(callback));
    } else {
      this->loop()->post(std::move(callback));
    }
  }

  // Delivers elements until the queue is empty, the next one is not due, or a node downstream holds the delivery. In
  // the last case, delivered() continues later.
  void pump() {
    [[maybe_unused]] TimePoint now = TimePoint::min();
    do {
      if constexpr (kDelays) {
        // The clock is read once for all elements that are due.
        if (queue_.front().due > now) now = this->loop()->now();
        if (queue_.front().due > now) return wake();
      }
      const auto push = [this](Delivery& delivery) { this->push_down(take_front(), delivery); };
      if (!deliver(*this, in_hand_, std::move(queue_.front().stamp), push, method<&QueueNode::delivered>(this))) return;
    } while (backlog_.left(*this));
  }

  void delivered() {
    if (backlog_.left(*this)) pump();
  }

  // Gives the slot to the first emit() that waits. The item is removed even if moving its value throws.
  T take_front() {
    struct Leave {
      std::deque<Item>& queue;
      std::size_t size;
      ~Leave() {
        queue.pop_front();
        // The item at `size - 1` has just got a slot. Destroying its delivery lets its emit() return.
        if (queue.size() >= size) const Delivery entered = std::move(queue[size - 1].delivery);
      }
    } const leave{queue_, size_};
    return std::move(queue_.front().value);
  }

  const std::size_t size_;
  const Duration interval_;
  // The queue may exceed size_ by the number of emit() calls that wait.
  std::deque<Item> queue_;
  InHand in_hand_;   // It recognizes an element that returns through a cycle, and must not wait for a slot.
  Backlog backlog_;  // It keeps each mark until the elements before it have left.
};

}  // namespace penstock::detail
