// s.sink_to_vector(): stores all elements in a vector, for tests and small results. Memory grows with the stream.
//
//   in      -1--2----3------|
//   values  -[1][1,2][1,2,3]--
//
// Returns: a VectorSink<T>. Its values() returns a copy of the elements that have arrived so far. Views that
// map() has made of its input are valid while the sink exists.
//
// Errors: if copying an element throws, the sink's error policy handles the exception (failure.hpp); by default, emit()
// throws it.
//
// Thread safety: any thread may call values(), also while elements arrive. Without a loop, only one thread at a time
// may call emit(). In a graph with a loop, any thread except the loop's own may call it.
//
// Example:
//
//   const auto all = source.map(f).sink_to_vector();
//   source.emit(1);
//   all.values();  // a copy of the elements so far
#pragma once

#include "penstock/detail/graph/viewed_input.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class T>
class SinkToVectorNode : public Operator<SinkToVectorNode<T>, T, T> {
 public:
  explicit SinkToVectorNode(NodeContext context)
      : Operator<SinkToVectorNode, T, T>(std::move(context), Stateless{"sink_to_vector"}, {.role = Role::kSink}) {}

  template <class U>
  void receive(U&& value, [[maybe_unused]] Delivery& delivery) {
    const MutexLock lock(mutex_);
    if constexpr (MayRefer<T>) {
      if (Token owners = ViewedInput::owners_in(delivery.token())) tokens_.push_back(std::move(owners));
    }
    values_.push_back(std::forward<U>(value));
  }

  std::vector<T> values() const {
    const MutexLock lock(mutex_);
    return values_;
  }

 private:
  mutable Mutex mutex_;
  std::vector<T> values_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<Token> tokens_ PENSTOCK_GUARDED_BY(mutex_);  // these keep alive what the views in the values refer to
};

}  // namespace detail

// The result of sink_to_vector(): a sink whose elements can be read. Keeps the graph alive.
template <class T>
class VectorSink : public Sink {
 public:
  VectorSink(detail::GraphHold hold, detail::SinkToVectorNode<T>* node) : Sink(std::move(hold), node), vector_(node) {}

  // Returns a copy of the elements that have arrived so far. Any thread may call it.
  std::vector<T> values() const {
    const auto node = this->pin();
    return vector_->values();
  }

  // Sets what happens to elements that fail: see failure.hpp. Returns the same sink.
  VectorSink on_error(ErrorPolicy policy) const& { return this->with_policy(*this, std::move(policy)); }
  // The same for a variable. Returns a reference to it.
  VectorSink& on_error(ErrorPolicy policy) & { return this->with_policy(*this, std::move(policy)); }
  // Sets the name of the node in errors, logs and pictures. Returns the same sink.
  VectorSink named(std::string name) const& { return this->with_name(*this, std::move(name)); }
  // The same for a variable. Returns a reference to it.
  VectorSink& named(std::string name) & { return this->with_name(*this, std::move(name)); }

 private:
  detail::SinkToVectorNode<T>* vector_;
};

template <class T>
VectorSink<T> Stream<T>::sink_to_vector() const {
  return VectorSink<T>(hold_, &attach<detail::SinkToVectorNode<T>>());
}

}  // namespace penstock
