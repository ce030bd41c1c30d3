// s.sink(f, args...): calls f(x, args...) for each element. A sink is the end of a pipeline.
//
//   in      -1--2--3--|
//   prints  -1--2--3---      each before emit() returns
//
// f may return asio::awaitable<void>. The sink then runs f on the graph's event loop and awaits one call at a time, in
// order.
//
// Parameters:
// - f: a function that takes a const T&. Its result is ignored.
// - args...: extra arguments, which f receives after the element.
//
// Returns: a Sink. Like every handle to a node, it keeps the graph alive.
//
// Errors: if f throws, the node's error policy handles the exception (failure.hpp); by default, emit() throws it.
//
// Thread safety: f runs on the thread that calls emit(); only one thread at a time may call it. In a graph with a loop,
// f runs on the loop's thread, and any other thread may call emit(). emit() blocks until f has finished.
//
// Example:
//
//   source.sink([](int x) { std::cout << x << '\n'; });
#pragma once

#include "penstock/nodes/map.hpp"

namespace penstock {
namespace detail {

template <class F, class T>
class SinkNode : public Operator<SinkNode<F, T>, T, Nothing> {
 public:
  SinkNode(NodeContext context, F function)
      : Operator<SinkNode, T, Nothing>(std::move(context), Stateless{"sink"}, {.ignores_watermarks = true}),
        function_(std::move(function)) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) noexcept {
    // Does not use call_user(), because almost every pipeline has a sink, and this compiles faster.
    try {
      static_cast<void>(call_with(function_, std::forward<U>(value)));
    } catch (...) {
      this->handle_error(std::current_exception(), delivery);
    }
  }

 private:
  [[no_unique_address]] const F function_;
};

}  // namespace detail

template <class T>
template <class F, class... Extra>
Sink Stream<T>::make_sink(F function, Extra... extra) const {
  using Result = detail::CallResult<F, T, detail::Stored<Extra>...>;
  if constexpr (sizeof...(Extra) > 0 && detail::Known<Result>) {
    return make_sink(detail::with_extra(std::move(function), std::move(extra)...));
  } else if constexpr (detail::IsAwaitable<Result>::value) {
    using Value = typename detail::IsAwaitable<Result>::Value;
    return attach_sink<detail::AwaitingNode<T, Value, detail::Nothing>>(
        "sink", detail::AwaitedCall<T, Value>(std::move(function)));
  } else {
    return attach_sink<detail::SinkNode<F, T>>(std::move(function));
  }
}

template <class T>
template <class Missing>
Sink Stream<T>::sink() const {
  static_assert(!std::is_same_v<Missing, T>,
                "sink() needs the function that is called with each element, as in sink([](const auto& x) { ... "
                "}); sink_to_vector() collects them");
  return sink([](const T&) {});
}

}  // namespace penstock
