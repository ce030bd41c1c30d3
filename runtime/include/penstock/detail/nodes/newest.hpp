// Holds the newest element, for nodes that drop older ones.
#pragma once

#include <optional>
#include <utility>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

template <class T>
class Newest {
 public:
  explicit operator bool() const { return value_.has_value(); }

  // Replaces the element. The old token is released last, because its callback may emit again.
  void set(T value, Stamp stamp) {
    const Stamp dropped = std::exchange(stamp_, std::move(stamp));
    value_.emplace(std::move(value));
  }

  Stamp take_stamp() { return std::exchange(stamp_, {}); }

  // Leaves this object empty, even if moving the value throws.
  T take() {
    struct Leave {
      std::optional<T>& value;
      ~Leave() { value.reset(); }
    } leave{value_};
    return std::move(*value_);
  }

  void saves(SavedState& saved, Upstreams& inlet) {
    saved.elements<T>(inlet).maybe(value_);
    saved.numbers(stamp_.time);
  }

 private:
  std::optional<T> value_;
  Stamp stamp_;
};

}  // namespace penstock::detail
