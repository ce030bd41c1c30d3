// s.filter(predicate, args...): passes the elements for which predicate(x, args...) is true, and drops the others.
//
//   in   -1--2--3--4--|
//   out  ----2-----4--|      filter(x is even)
//
// The token (token.hpp) of a dropped element is released.
//
// Parameters:
// - predicate: a function bool(const T&).
// - args...: extra arguments, which the predicate receives after the element.
//
// Errors: if the predicate throws, the node's error policy handles the exception (failure.hpp); by default, emit()
// throws it.
//
// Thread safety: the predicate runs on the thread that calls emit(); only one thread at a time may call it. In a graph
// with a loop, the predicate runs on the loop's thread, and any other thread may call emit(). emit() blocks until an
// element that passes has been delivered.
//
// Example:
//
//   source.filter([](int x) { return x % 2 == 0; }).sink(print);
#pragma once

#include "penstock/detail/invoke.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class F, class T>
class FilterNode : public Operator<FilterNode<F, T>, T, T> {
 public:
  FilterNode(NodeContext context, F predicate)
      : Operator<FilterNode, T, T>(std::move(context), Stateless{"filter"},
                                   {.filters = true, .ignores_watermarks = true}),
        predicate_(std::move(predicate)) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) noexcept {
    call_user(
        *this, delivery, [&]() -> bool { return detail::invoke(predicate_, std::as_const(value)); },
        [&](bool passes) {
          if (!passes) return;
          ++passed_;
          this->push_down(std::forward<U>(value), delivery);
        });
  }

  // If few elements pass, prefetching the states of all would cost more than it saves.
  void prefetch_for(const Upcoming& next) override {
    if (std::exchange(passed_, 0) >= next.count / 4) this->prefetch_down(next);
  }

 private:
  const F predicate_;
  std::size_t passed_ = 0;  // the elements that have passed since the last prefetch_for()
};

}  // namespace detail

template <class T>
template <class F, class... Extra>
Stream<T> Stream<T>::make_filter(F predicate, Extra... extra) const {
  constexpr bool kFits = std::is_invocable_r_v<bool, const F&, const T&, const detail::Stored<Extra>&...>;
  static_assert(kFits || !detail::Known<T>,
                "filter() needs a predicate bool(const T&) for the element type of the stream");
  if constexpr (kFits && sizeof...(Extra) > 0) {
    return make_filter(detail::with_extra(std::move(predicate), std::move(extra)...));
  } else if constexpr (kFits) {
    return handle(attach<detail::FilterNode<F, T>>(std::move(predicate)));
  } else {
    return *this;
  }
}

}  // namespace penstock
