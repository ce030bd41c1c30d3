// s.partition(n, options): groups elements into vectors of n (batches, or a tumbling window by count).
//
//   in   -1-2---3-4---5--|
//   out  ---[1,2]-[3,4]--[5]|      partition(2)
//
// s.partition(n, key, options): groups elements with equal key(x) into vectors of n.
//
//   in   -a1-b1-a2----a3---|
//   out  -------[a1,a2]----[b1][a3]|      partition(2, letter)
//
// The end of the stream emits the remaining elements, the oldest vector first. Without a timeout, drain() does not wait
// for incomplete vectors. Each vector carries the tokens (token.hpp) of all its elements.
//
// An incomplete vector holds the watermark (event_time.hpp) back. So set a timeout if a key can be rare.
//
// Parameters:
// - n: the number of elements in each vector. At least 1.
// - key: a function of the element, or a pointer to a member. Its result needs std::hash and ==, or <. The node uses no
//   memory for keys without waiting elements.
// - options.timeout: emits a smaller vector when its first element has waited this long. Each key has its own timeout.
//   Default: unlimited.
// - options.max_keys: the number of keys that may have an incomplete vector. If there is one more, the oldest vector is
//   emitted early, as if this emit() had completed it. Default: unlimited.
// - options.loop: the event loop for the timeout. Default: the graph's loop or, if it has none, default_loop().
//
// Errors: throws Error if n or max_keys is 0 or negative, or if the timeout is negative. If key throws, the node's
// error policy handles the exception (failure.hpp), and the element is left out. The emit() that completes a vector
// throws the exceptions of nodes downstream. After a timeout, the graph's error handler receives them, and the next
// drain() throws the first one.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. The emit() that completes a vector blocks until the vector has been delivered. The others
// return at once, unless a vector is being delivered after its timeout.
//
// Example:
//
//   readings.partition(100, {.timeout = 1s}).sink(write_batch);
//   orders.partition(10, &Order::symbol).sink(write_orders);
#pragma once

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/batch_tokens.hpp"
#include "penstock/detail/nodes/keyed_partition.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock {
namespace detail {

template <class T>
class PartitionNode : public Operator<PartitionNode<T>, T, std::vector<T>> {
 public:
  PartitionNode(NodeContext context, std::size_t n, const PartitionOptions& options)
      : Operator<PartitionNode, T, std::vector<T>>(std::move(context), "partition", kWindowingNode),
        n_(n),
        options_(options) {}

  void start() override {
    if (options_.timeout) this->need_loop(options_.loop);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    if (batch_.empty()) batch_.reserve(n_ < 1024 ? n_ : 1024);
    batch_.push_back(std::forward<U>(value));
    tokens_.add(delivery);
    if (batch_.size() >= n_) return flush(delivery);
    if (!options_.timeout) return;
    if (batch_.size() == 1) start_clock(this->loop()->now() + *options_.timeout);
    due_batches_.wait_while_busy(delivery);
  }

  void flush(Delivery& delivery) {
    if (batch_.empty()) return;
    if (options_.timeout) this->loop()->cancel(timer_);
    due_ = false;
    const auto flight = std::move(flight_);
    const WithStamp all(delivery, tokens_.take());
    send(delivery);
  }

  std::size_t unflushed_elements() const override { return batch_.size(); }
  void hold_until_emitted(Delivery& probe) override { tokens_.hold(probe); }

  EventNanos on_watermark(EventNanos watermark, Delivery&) override { return tokens_.limit(watermark); }

  void saves(SavedState& saved) override {
    if (options_.timeout) declare_runs_empty(saved);
    saved.elements<T>(*this).all(batch_);
    if (saved.is_loading()) check_restored_batch(batch_.size(), n_);
    tokens_.saves(saved);
    saved.due_time(due_at_, options_.timeout.has_value());
  }
  void on_restored(Delivery&) override {
    if (options_.timeout && !batch_.empty()) start_clock(due_at_);
  }

 private:
  void send(Delivery& delivery) {
    this->push_down(std::exchange(batch_, {}), delivery);
    this->release_watermark(delivery);
  }

  // With a timeout, an incomplete batch is in flight, so drain() waits for it. Without one, it is state.
  void start_clock(TimePoint due) {
    flight_ = Flight(this->graph());
    due_at_ = due;
    timer_ = this->loop()->call_at(due, this->while_alive(method<&PartitionNode::time_out>(this)));
  }

  void time_out() {
    due_ = true;
    send_due();
  }

  void send_due() {
    while (due_ && !due_batches_.busy()) {
      due_ = false;
      const auto flight = std::move(flight_);
      due_batches_.deliver(
          *this, tokens_.take(), [this](Delivery& d) { send(d); }, method<&PartitionNode::send_due>(this));
    }
  }

  const std::size_t n_;
  const PartitionOptions options_;
  std::vector<T> batch_;
  BatchTokens tokens_;
  Loop::Timer timer_;
  TimePoint due_at_;
  Flight flight_;
  bool due_ = false;  // the timeout has passed, and the batch waits for the one before it
  OneByOne due_batches_;
};

inline void check_partition(Size n, const PartitionOptions& options) {
  n.at_least(1, "partition(): n");
  if (options.timeout) options.timeout->not_negative("partition(): timeout");
  if (options.max_keys) options.max_keys->at_least(1, "partition(): max_keys");
}

}  // namespace detail

template <class T>
Stream<std::vector<T>> Stream<T>::partition(Size n) const {
  return partition(n, PartitionOptions{});
}

template <class T>
Stream<std::vector<T>> Stream<T>::partition(Size n, PartitionOptions options) const {
  detail::check_partition(n, options);
  return handle(attach<detail::PartitionNode<T>>(n, options));
}

template <class T>
template <class Key>
Stream<std::vector<T>> Stream<T>::partition(Size n, Key key, PartitionOptions options) const {
  constexpr bool kIsTime = std::is_convertible_v<Key, Duration>;
  static_assert(!kIsTime, "partition() takes the timeout as an option: partition(n, {.timeout = 10ms})");
  if constexpr (kIsTime) {
    return partition(n);
  } else {
    detail::check_partition(n, options);
    return handle(attach<detail::KeyedPartitionNode<T, Key>>(n, std::move(key), options));
  }
}

}  // namespace penstock
