// s.partition_unique(n, key, keep): groups elements into vectors of n elements with distinct keys (a tumbling window
// without duplicates).
//
//   in   -1-2-1-3-----2-|
//   out  -------[1,2,3]-[2]|      partition_unique(3)
//   out  -------[2,1,3]-[2]|      partition_unique(3, Keep::kLast)
//
// The end of the stream emits the remaining elements. Each vector carries the tokens (token.hpp) of its elements. The
// token of a dropped element is released at once.
//
// Parameters:
// - n: the number of elements in each vector. At least 1.
// - key: a function of the element, or a pointer to a member. Its result needs std::hash and ==, or <. Default: the
//   element itself.
// - keep: which of several elements with one key stays in the vector. Keep::kFirst drops the later ones. Keep::kLast
//   drops the earlier one and appends the later one. Default: Keep::kFirst.
//
// Errors: throws Error if n is 0 or negative. If key throws, the node's error policy handles the exception
// (failure.hpp), and the element is left out.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. The emit() that completes a vector blocks until the vector has been delivered. The others
// return at once.
//
// Example:
//
//   orders.partition_unique(10, &Order::symbol, penstock::Keep::kLast).sink(write_orders);
#pragma once

#include "penstock/detail/nodes/batch.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class T, class Key>
class PartitionUniqueNode : public Operator<PartitionUniqueNode<T, Key>, T, std::vector<T>> {
 public:
  PartitionUniqueNode(NodeContext context, std::size_t n, Key key, Keep keep)
      : Operator<PartitionUniqueNode, T, std::vector<T>>(std::move(context), "partition_unique", kWindowingNode),
        n_(n),
        elements_(std::move(key), keep) {}

  void show_key(const Upstreams&, const void* element, ElementObserver& samples) const override {
    elements_.show_key(element, samples);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    if (elements_.add(*this, std::forward<U>(value), delivery) && elements_.size() >= n_) {
      flush(delivery);
    }
  }

  void flush(Delivery& delivery) {
    if (elements_.size() == 0) return;
    Batch<T> batch = elements_.take();
    const WithStamp all(delivery, std::move(batch.stamp));
    this->push_down(std::move(batch.elements), delivery);
    this->release_watermark(delivery);
  }

  EventNanos on_watermark(EventNanos watermark, Delivery&) override { return elements_.limit(watermark); }

  std::size_t unflushed_elements() const override { return elements_.size(); }
  void hold_until_emitted(Delivery& probe) override { elements_.hold(probe); }

  void saves(SavedState& saved) override {
    elements_.saves(saved, *this);
    if (saved.is_loading()) check_restored_batch(elements_.size(), n_);
  }

 private:
  const std::size_t n_;
  DistinctElements<T, Key> elements_;
};

}  // namespace detail

template <class T>
template <class Key>
Stream<std::vector<T>> Stream<T>::partition_unique(Size n, Key key, Keep keep) const {
  return handle(
      attach<detail::PartitionUniqueNode<T, Key>>(n.at_least(1, "partition_unique(): n"), std::move(key), keep));
}

template <class T>
Stream<std::vector<T>> Stream<T>::partition_unique(Size n, Keep keep) const {
  return partition_unique(n, std::identity(), keep);
}

}  // namespace penstock
