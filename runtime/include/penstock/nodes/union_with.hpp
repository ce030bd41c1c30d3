// a.union_with(b, ...), a.merge(b, ...): merges streams and emits their elements in the order of arrival.
//
//   a    -1----2------|
//   b    ---3-----4-----|
//   out  -1-3--2--4-----|
//
// You can connect() and disconnect() streams at any time. The output ends when the last connected stream ends. If you
// disconnect the last stream that has not ended, the output stays open for another one. Call close() to end it.
//
// Parameters:
// - b, ...: streams with the same element type.
//
// Errors: throws LoopError if the streams run on different loops. emit() throws the exceptions of nodes downstream.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. emit() blocks until the element has been delivered.
//
// Example:
//
//   buys.union_with(sells).sink(log_order);
#pragma once

#include "penstock/detail/nodes/joins/join.hpp"

namespace penstock {
namespace detail {

template <class T>
class UnionNode : public Operator<UnionNode<T>, T, T> {
 public:
  explicit UnionNode(NodeContext context)
      : Operator<UnionNode, T, T>(std::move(context), Stateless{"union"}, {.role = Role::kJoin}) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    this->push_down(std::forward<U>(value), delivery);
  }
  void prefetch_for(const Upcoming& next) override { this->prefetch_down(next); }
};

}  // namespace detail

template <class T>
template <class... Others>
Stream<T> Stream<T>::union_with(const Others&... others) const {
  constexpr bool kStreams = (detail::AnyStream<Others> && ...);
  static_assert(kStreams, "union_with() joins streams only");
  constexpr bool kOneType = (std::is_same_v<detail::PartOf<Others>, T> && ...);
  static_assert(kOneType || !kStreams, "union_with() needs streams of one element type: map() the others to it first");
  if constexpr (kOneType) {
    return detail::join_streams<detail::UnionNode<T>>(std::tuple<const Stream&, const Others&...>(*this, others...));
  } else {
    return *this;
  }
}

template <class T>
template <class... Others>
Stream<T> Stream<T>::merge(const Others&... others) const {
  return union_with(others...);
}

}  // namespace penstock
