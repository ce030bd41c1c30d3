// The latest element of one input of a join.
#pragma once

#include <optional>
#include <utility>

#include "penstock/detail/calls/local_call.hpp"
#include "penstock/detail/graph/delivery.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// A tuple has the time of the element that causes it. If that has none, it gets the latest one that is not late.
inline EventNanos time_of_tuple(EventNanos of_cause, EventNanos of_others, EventNanos watermark) {
  if (of_cause != kUntimed) return of_cause;
  return watermark > of_others && watermark != kEndOfTime ? watermark : of_others;
}

template <class T>
struct Latest {
  std::optional<T> value;
  Stamp stamp;
  bool ended = false;  // no more elements will come

  // Whether there is a value. An input that was disconnected before its first element gets a default value if possible.
  bool has_one(bool deserted) {
    if constexpr (std::is_default_constructible_v<T>) {
      if (deserted && !value) value.emplace();
    }
    return value.has_value();
  }

  void saves(SavedState& saved, Upstreams& inlet) {
    saved.elements<T>(inlet).maybe(value);
    saved.numbers(stamp.time);
  }

  // Returns the stamp of the previous value. Destroy it last, because its token's callback may emit.
  template <class U>
  Stamp set(U&& next, Delivery& delivery) {
    value = keep<T>(std::forward<U>(next));
    return std::exchange(stamp, delivery.stamp());
  }
};

}  // namespace penstock::detail
