// The latest element of one input of a join.
#pragma once

#include <optional>
#include <utility>

#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/nodes/local_call.hpp"
#include "penstock/token.hpp"

namespace penstock::detail {

template <class T>
struct Latest {
  std::optional<T> value;
  Token token;
  bool ended = false;  // no more elements will come

  // Whether there is a value. An input that was disconnected before its first element gets a default value if possible.
  bool has_one(bool deserted) {
    if constexpr (std::is_default_constructible_v<T>) {
      if (deserted && !value) value.emplace();
    }
    return value.has_value();
  }

  // Returns the token of the previous value. Destroy it last, because its callback may emit.
  template <class U>
  Token set(U&& next, Delivery& delivery) {
    value = keep<T>(std::forward<U>(next));
    return std::exchange(token, delivery.token());
  }
};

}  // namespace penstock::detail
