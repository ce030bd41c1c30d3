// s.slice(start, end, step): passes the elements number start, start + step, start + 2 * step and so on, before number
// `end`. The first element is number 0, as in a slice of a Python list.
//
//   in   -a-b-c-d-e-f--|
//   out  ---b---d-|            slice(1, 5, 2): ends after e
//
// The output ends after element number end - 1: windows and partitions downstream are flushed, and emit() waits for
// them. If `end` is 0, it ends when the first element arrives.
//
// A source stops when all streams downstream of it have ended. Tasks on workers are cancelled, unless another branch needs
// their results. Elements that you emit yourself still pass the local nodes upstream of the slice, and are then dropped.
//
// Parameters:
// - start: the number of the first element that passes.
// - end: the number of the first element that does not pass any more. Default: unlimited.
// - step: 1 passes every element, 2 every second one, and so on. At least 1. Default: 1.
//
// Errors: throws Error if a parameter is negative or if step is 0.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. emit() blocks until an element that passes has been delivered.
//
// Example:
//
//   lines.slice(1).sink(parse_row);  // skips the header line
#pragma once

#include <limits>

#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class T>
class SliceNode : public Operator<SliceNode<T>, T, T> {
 public:
  SliceNode(NodeContext context, std::size_t start, std::size_t end, std::size_t step)
      : Operator<SliceNode, T, T>(std::move(context), "slice",
                                  {.elements = ElementUse::kPasses, .may_end_early = end != SIZE_MAX, .filters = true}),
        start_(start),
        end_(end),
        left_(end),
        until_next_(start),
        step_(step) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) noexcept {
    if (left_ > 0) {
      --left_;
      if (until_next_ > 0) {
        --until_next_;
      } else {
        until_next_ = step_ - 1;
        ++passing_;
        this->push_down(std::forward<U>(value), delivery);
        --passing_;
      }
    }
    if (left_ == 0 && passing_ == 0 && !this->downstreams().ended()) finish(delivery);
  }

  void saves(SavedState& saved) override {
    declare_no_key(saved);
    saved.setting("start, end, step",
                  std::to_string(start_) + ", " + std::to_string(end_) + ", " + std::to_string(step_));
    saved.numbers(left_, until_next_);
  }
  void on_restored(Delivery& delivery) override {
    if (left_ == 0 && end_ > 0) finish(delivery);
  }

 private:
  void finish(Delivery& delivery) {
    const WithToken none(delivery, {});
    this->end_down(delivery);
  }

  const std::size_t start_;
  const std::size_t end_;
  std::size_t left_;        // elements until the output ends
  std::size_t until_next_;  // elements to drop before the next one passes
  const std::size_t step_;
  int passing_ = 0;  // more than 1 in a cycle; the output ends after the last of them
};

}  // namespace detail

template <class T>
Stream<T> Stream<T>::slice(Size start, std::optional<Size> end, Size step) const {
  constexpr Size kNever = std::numeric_limits<std::size_t>::max();
  return handle(attach<detail::SliceNode<T>>(start.at_least(0, "slice(): start"),
                                             end.value_or(kNever).at_least(0, "slice(): end"),
                                             step.at_least(1, "slice(): step")));
}

}  // namespace penstock
