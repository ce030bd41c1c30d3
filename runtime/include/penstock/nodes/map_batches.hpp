// s.map_batches(f, options, args...): like map(), but f takes a vector of elements and returns a vector of results.
//
//   in   -1-2---3-4---5--|
//   out  ---2,3---4,5----6|      map_batches(each + 1, {.size = 2})
//
// Use it for functions that are faster with many elements at once, such as a model or a database query. The results
// leave one by one, in order, each with the token (token.hpp) of its element. drain() waits for an incomplete batch.
//
// On a distributed stream, each batch is one task, and several batches run at the same time.
//
// Parameters:
// - f: a function std::vector<R>(const std::vector<T>&). It must return one result for each element, in the same order.
// - options.size: the largest number of elements in a batch. At least 1. Default: 32.
// - options.timeout: the longest time that an element waits for others. Default: 100 ms.
// - args...: extra arguments, which f receives after the batch. See also per_worker.hpp.
//
// Errors: throws Error for invalid options. If f throws, returns a vector of another length or kills its worker, the
// batch is split and f gets the parts, until only the bad elements fail. So f may get an element several times. The
// error policy (failure.hpp) and retries apply to each bad element. After an outage (error.hpp), the batch is not split.
//
// Thread safety: on a local stream, f runs on the graph's loop or, if it has none, on default_loop(). The emit() that
// completes a batch blocks until its results have been delivered, and throws the first error of the batch.
//
// Example:
//
//   texts.map_batches(embed_all, {.size = 16, .timeout = 50ms}).sink(store);
#pragma once

#include <deque>
#include <vector>

#include "penstock/detail/nodes/batcher.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/map.hpp"

namespace penstock {
namespace detail {

// The node of a local map_batches(). It stores the elements and calls the function, while Batcher decides when and for
// how many elements.
template <class F, class T, class R>
class MapBatchesNode : public Operator<MapBatchesNode<F, T, R>, T, R>, public Batcher {
 public:
  MapBatchesNode(NodeContext context, F function, const BatchOptions& options)
      : Operator<MapBatchesNode, T, R>(std::move(context), Stateless{"map_batches"}, kAwaitingNode),
        Batcher(*this, options),
        function_(std::move(function)) {}

  void start() override { this->need_loop({}); }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    elements_.push_back(keep<T>(std::forward<U>(value)));
    entered(delivery);
  }

  void mark_now(Mark mark, Delivery& delivery) override { pass_mark(mark, delivery); }
  std::size_t queued_elements() const override { return elements_.size(); }

 private:
  void call_with_oldest(std::size_t elements) override {
    std::vector<T> batch;
    batch.reserve(elements);
    for (; batch.size() < elements; elements_.pop_front()) batch.push_back(std::move(elements_.front()));
    try {
      results_ = call_with(function_, std::as_const(batch));
      check_batch_length(elements, results_.size());
    } catch (...) {
      for (; !batch.empty(); batch.pop_back()) elements_.push_front(std::move(batch.back()));
      throw;
    }
  }

  void push_result(std::size_t index, Delivery& delivery) override {
    this->push_down(R(std::move(results_[index])), delivery);
    if (index + 1 == results_.size()) results_.clear();
  }

  std::any take_oldest() override {
    std::any oldest;
    if constexpr (kCopyable<T>) oldest.emplace<T>(std::move(elements_.front()));
    elements_.pop_front();
    return oldest;
  }

  const F function_;
  std::deque<T> elements_;
  std::vector<R> results_;
};

}  // namespace detail

template <class T>
template <class F, class... Extra>
auto Stream<T>::make_map_batches(F function, BatchOptions options, Extra... extra) const {
  using Result = typename detail::BatchResult<detail::CallResult<F, std::vector<T>, detail::Stored<Extra>...>>::Element;
  if constexpr (!detail::Known<Result>) {
    return detail::refused_stream();
  } else if constexpr (sizeof...(Extra) > 0) {
    return make_map_batches(detail::with_extra(std::move(function), std::move(extra)...), options);
  } else if constexpr (detail::NeedsOwningResult<F, std::vector<T>, Result>) {
    return make_map_batches(detail::WithOwningResult<F, std::vector<T>>{std::move(function)}, options);
  } else {
    detail::check_batch_options(options);
    return handle(attach<detail::MapBatchesNode<F, T, Result>>(std::move(function), options));
  }
}

}  // namespace penstock
