// A custom node that stores elements. It replaces each run of equal elements with one element that has the length of the run.
//
//   in   -a--a--a--b--b--a-----|
//   out  ----------3a----2b--1a|
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <penstock/own_node.hpp>
#include <penstock/runtime.hpp>
#include <utility>

namespace example {

template <class T>
struct Run {
  T value;
  int length;
};

// receive() gets each element, and push_down() emits a result. Pass `delivery` on, so that emit() also waits for the nodes
// after this one.
template <class T>
class RunLengths : public penstock::Operator<RunLengths<T>, T, Run<T>> {
  using Base = penstock::Operator<RunLengths<T>, T, Run<T>>;

 public:
  explicit RunLengths(const penstock::NodeContext& context) : Base(context, "run_lengths") {}

  // U is T or const T&, so forwarding moves the element if nothing else needs it.
  template <class U>
  void receive(U&& value, penstock::Delivery& delivery) {
    if (run_ && run_->value == value) {
      ++run_->length;
    } else {
      flush(delivery);
      run_ = Run<T>{std::forward<U>(value), 1};
    }
    // The stamp has the event time, and the token that keeps from_kafka() from committing the element.
    stamp_.add(delivery.stamp());
  }

  // Also called at the end of the stream, to emit the last run.
  void flush(penstock::Delivery& delivery) {
    const penstock::WithStamp own(delivery, std::exchange(stamp_, {}));
    if (auto run = std::exchange(run_, std::nullopt)) this->push_down(std::move(*run), delivery);
  }
  std::size_t unflushed_elements() const override { return run_ ? 1 : 0; }

  // Holds the watermark back, so that the open run is not late.
  penstock::EventNanos on_watermark(penstock::EventNanos watermark, penstock::Delivery& /*delivery*/) override {
    return run_ ? std::min(watermark, stamp_.time) : watermark;
  }

  // For persist().
  void saves(penstock::SavedState& saved) override { saved.keep(run_, stamp_.time); }

 private:
  std::optional<Run<T>> run_;
  penstock::Stamp stamp_;
};

// The function for pipe(). attach() creates the node, and handle() returns its output as a stream.
inline constexpr auto run_lengths = []<class T>(const penstock::Stream<T>& stream) {
  return stream.handle(stream.template attach<RunLengths<T>>());
};

}  // namespace example
