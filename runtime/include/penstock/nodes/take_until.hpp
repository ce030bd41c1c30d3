// s.take_until(predicate, args...): passes elements until predicate(x, args...) is true, and then ends the stream.
//
//   in   -1-2-3-4-5--|
//   out  -1-2-3|            take_until(x >= 3)
//
// The element that satisfies the predicate is the last one that passes. Then windows and partitions downstream are flushed.
//
// Unless another branch needs their elements, the sources stop, and the tasks in flight on workers are cancelled. With
// persist(), the stream stays ended after a restart.
//
// Parameters:
// - predicate: a function bool(const T&). It is not called after it has returned true.
// - args...: extra arguments, which the predicate receives after the element.
//
// Errors: if the predicate throws, the element does not pass, and the node's error policy handles the exception
// (failure.hpp). The stream continues.
//
// Thread safety: the predicate runs on the thread that calls emit(), or on the graph's loop if there is one. emit() of the
// last element blocks until the end has been delivered.
//
// Example:
//
//   lines.take_until([](const std::string& line) { return line == "END"; }).sink(parse_row);
#pragma once

#include <type_traits>
#include <utility>

#include "penstock/detail/calls/with_extra.hpp"
#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/saved_state.hpp"

namespace penstock {
namespace detail {

// The node of take_until(). Snapshots save whether it has found its last element, so the stream stays ended.
template <class F, class T>
class TakeUntilNode : public Operator<TakeUntilNode<F, T>, T, T> {
 public:
  TakeUntilNode(const NodeContext& context, F predicate)
      : Operator<TakeUntilNode, T, T>(context, "take_until",
                                      {.elements = ElementUse::kPasses, .may_end_early = true, .filters = true}),
        predicate_(std::move(predicate)) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) noexcept {
    if (has_found_) return;
    call_user(
        *this, delivery, [&]() -> bool { return detail::invoke(predicate_, std::as_const(value)); },
        [&](bool is_last) {
          has_found_ = is_last;
          ++passing_;
          this->push_down(std::forward<U>(value), delivery);
          if (--passing_ == 0 && has_found_) finish(delivery);
        });
  }

  void saves(SavedState& saved) override {
    declare_no_key(saved);
    has_found_ = saved.flag(has_found_);
  }
  void on_restored(Delivery& delivery) override {
    if (!has_found_) return;
    log_earlier_end(*this);
    finish(delivery);
  }

 private:
  void finish(Delivery& delivery) {
    const WithToken none(delivery, {});
    this->end_down(delivery);
  }

  const F predicate_;
  bool has_found_ = false;
  // Counts the elements that are being pushed. It exceeds 1 if a function downstream emits into this node. The output
  // ends only after the outermost push has returned.
  int passing_ = 0;
};

}  // namespace detail

template <class T>
template <class F, class... Extra>
Stream<T> Stream<T>::make_take_until(F predicate, Extra... extra) const {
  constexpr bool kFits = std::is_invocable_r_v<bool, const F&, const T&, const detail::Stored<Extra>&...>;
  static_assert(kFits || !detail::Known<T>,
                "take_until() needs a predicate bool(const T&) for the element type of the stream");
  if constexpr (kFits && sizeof...(Extra) > 0) {
    return make_take_until(detail::with_extra(std::move(predicate), std::move(extra)...));
  } else if constexpr (kFits) {
    return handle(attach<detail::TakeUntilNode<F, T>>(std::move(predicate)));
  } else {
    return *this;
  }
}

}  // namespace penstock
