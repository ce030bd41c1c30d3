// s.collect(): collects elements until you call flush(), which emits them as one vector.
//
//   in     -1-2----3----4-|
//   flush  -----*-----*---|
//   out    -----[1,2]-[3]-[4]|
//
// The end of the stream emits the remaining elements, if there are any. The vector carries the tokens (token.hpp) of
// all its elements. There is no limit: memory grows until the next flush().
//
// Returns: a Stream<std::vector<T>> with two more functions. flush() emits the collected elements, also if there are
// none. async_flush() does the same without blocking and takes an Asio completion token. After scatter(), both first wait for
// the elements that are on workers, except for a flush() that is called on an event loop.
//
// Errors: flush() throws the exceptions of nodes downstream.
//
// Thread safety: without a loop, only one thread at a time may call emit() or flush(). In a graph with a loop, any
// thread except the loop's own may call them. flush() blocks until the vector has been delivered; emit() does not wait
// for nodes downstream.
//
// Example:
//
//   auto batches = source.collect();
//   batches.sink(write_batch);
//   source.emit(1);
//   source.emit(2);
//   batches.flush();  // emits [1, 2]
#pragma once

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/batch.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class T>
class CollectNode : public Operator<CollectNode<T>, T, std::vector<T>> {
 public:
  explicit CollectNode(NodeContext context)
      : Operator<CollectNode, T, std::vector<T>>(std::move(context), "collect", kWindowingNode) {
    this->life()->set_passes_later();  // flush() may come from any thread
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    elements_.add(*this, std::forward<U>(value), delivery);
  }

  void flush(Delivery& delivery) {
    ended_ = true;
    if (elements_.size() > 0) flush_now(delivery);
  }

  // Called by the handle. After the end of the stream, an empty vector is not emitted again.
  void flush_on_demand(Delivery& delivery) {
    if (!ended_ || elements_.size() > 0) flush_now(delivery);
  }

  std::size_t unflushed_elements() const override { return elements_.size(); }
  void hold_until_emitted(Delivery& probe) override { elements_.hold(probe); }

  EventNanos on_watermark(EventNanos watermark, Delivery&) override { return elements_.limit(watermark); }

  void saves(SavedState& saved) override { elements_.saves(saved, *this); }

 private:
  void flush_now(Delivery& delivery) {
    Batch<T> batch = elements_.take();
    if (batch.elements.empty()) batch.stamp.time = this->input_watermark();
    const WithStamp all(delivery, std::move(batch.stamp));
    this->push_down(std::move(batch.elements), delivery);
    this->release_watermark(delivery);
  }

  AllElements<T> elements_;
  bool ended_ = false;
};

}  // namespace detail

// The result of collect(): the stream of vectors, with flush().
template <class T>
class Collected : public Stream<std::vector<T>> {
 public:
  Collected(Stream<std::vector<T>> stream, detail::CollectNode<T>* node)
      : Stream<std::vector<T>>(std::move(stream)), collect_(node) {}

  // Emits the elements collected since the last flush. Blocks and throws like emit().
  void flush() const { this->run_blocking("flush()", "async_flush()", {}, flushing(Loop::current() == nullptr)); }
  // Like flush(), but does not block: calls an Asio completion token with a std::exception_ptr.
  template <class CompletionToken = asio::use_awaitable_t<>>
  auto async_flush(CompletionToken&& completion = {}) const {
    return this->run_async(std::forward<CompletionToken>(completion), {}, false, flushing(true));
  }

  // Sets what happens to elements that fail: see failure.hpp. Returns the same stream.
  Collected on_error(ErrorPolicy policy) const& { return this->with_policy(*this, std::move(policy)); }
  // The same for a variable. Returns a reference to it.
  Collected& on_error(ErrorPolicy policy) & { return this->with_policy(*this, std::move(policy)); }
  // Sets the name of the node in errors, logs and pictures. Returns the same stream.
  Collected named(std::string name) const& { return this->with_name(*this, std::move(name)); }
  // The same for a variable. Returns a reference to it.
  Collected& named(std::string name) & { return this->with_name(*this, std::move(name)); }

 private:
  // A blocked loop could not deliver the results of workers, so a flush() on a loop does not wait for them.
  auto flushing(bool waits_for_workers) const {
    return [node = collect_, waits_for_workers](const detail::NodeLife&, detail::Delivery& delivery) {
      if (!waits_for_workers) return node->flush_on_demand(delivery);
      detail::after_earlier_elements(*node, delivery, [node](detail::Delivery& held) { node->flush_on_demand(held); });
    };
  }

  detail::CollectNode<T>* collect_;
};

template <class T>
Collected<T> Stream<T>::collect() const {
  auto& made = attach<detail::CollectNode<T>>();
  return Collected<T>(handle(made), &made);
}

}  // namespace penstock
