// s.sliding_window(n, return_partial): emits the last n elements as a vector, for each element (a sliding window).
//
//   in   -1----2------3------|
//   out  -[1]--[1,2]--[2,3]--|      sliding_window(2)
//   out  ------[1,2]--[2,3]--|      sliding_window(2, false)
//
// To compute a sum, a mean or a quantile, use window(n), which is faster. The vector is not copied for each element,
// unless a node downstream keeps it.
//
// Each vector carries the tokens (token.hpp) of all its elements. The node releases an element's token when the last
// vector with that element has been delivered, or at the end of the stream. The end emits nothing.
//
// Parameters:
// - n: the number of elements in the window. At least 1. They must be copyable and assignable.
// - return_partial: also emits shorter vectors while there are fewer than n elements. Default: true.
//
// Errors: throws Error if n is 0 or negative. emit() throws the exceptions of nodes downstream.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. emit() blocks until the vector has been delivered.
//
// Example:
//
//   prices.sliding_window(3).sink(draw_curve);
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "penstock/detail/nodes/window_tokens.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/nodes/accumulate.hpp"

namespace penstock {
namespace detail {

template <class T>
class SlidingWindowNode : public Operator<SlidingWindowNode<T>, T, std::vector<T>> {
 public:
  SlidingWindowNode(NodeContext context, std::size_t n, bool return_partial)
      : Operator<SlidingWindowNode, T, std::vector<T>>(
            std::move(context), "sliding_window",
            {.role = Role::kWindow, .elements = ElementUse::kStores, .borrows_origin = true}),
        n_(n),
        return_partial_(return_partial) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    T element = keep<T>(std::forward<U>(value));
    std::vector<T>& window = window_.get();
    if (window.size() == n_) {
      std::move(std::next(window.begin()), window.end(), window.begin());
      window.back() = std::move(element);
    } else {
      window.push_back(std::move(element));
    }
    tokens_.add(next_++, delivery.token());
    if (window.size() < n_ && !return_partial_) return;
    const WithToken all(delivery, tokens_.joined());
    // The oldest element of a full window is in no later window.
    const Token last = window.size() == n_ ? tokens_.drop_before(next_ - n_ + 1) : Token();
    window_.push_down(*this, delivery);
  }

  void flush(Delivery&) {
    window_.get().clear();
    tokens_.drop_all();
  }

  void saves(SavedState& saved) override {
    declare_no_key(saved);
    saved.setting("n", static_cast<std::int64_t>(n_));
    saved.elements<T>(*this).all(window_.get());
    saved.numbers(next_);
    saved.require(window_.get().size() <= n_);
  }

 private:
  const std::size_t n_;
  const bool return_partial_;
  RunningState<std::vector<T>> window_{std::vector<T>()};
  WindowTokens tokens_;
  std::uint64_t next_ = 0;  // the number of the next element
};

}  // namespace detail

template <class T>
Stream<std::vector<T>> Stream<T>::sliding_window(Size n, bool return_partial) const {
  static_assert(detail::kCopyable<T> && std::is_move_assignable_v<T>,
                "sliding_window() passes each element on several times and moves it, so the "
                "elements must be copyable and assignable: map() others to a std::shared_ptr");
  return handle(attach<detail::SlidingWindowNode<T>>(n.at_least(1, "sliding_window(): n"), return_partial));
}

}  // namespace penstock
