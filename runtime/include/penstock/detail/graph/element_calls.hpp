// Lets the code that passes elements along edges be compiled once, instead of for each type of element.
#pragma once

#include <typeinfo>
#include <utility>

#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/graph/inlet.hpp"
#include "penstock/detail/graph/passing.hpp"

namespace penstock::detail {

// Operations on elements of type T, for code that does not depend on the element type.
struct ElementCalls {
  // Passes it to an inlet. `last` allows moving from it.
  void (*push)(Upstreams& inlet, void* value, bool last, Delivery& delivery);
  // Moves or copies it into memory of its own.
  void* (*keep)(void* value, bool last);
  void (*free)(void* kept);
  const std::type_info* type;
};
template <class T>
inline constexpr ElementCalls kElementCalls = {
    .push =
        [](Upstreams& inlet, void* value, bool last, Delivery& delivery) {
          auto& to = static_cast<Inlet<T>&>(inlet);
          T& element = *static_cast<T*>(value);
          if constexpr (kPassing<T> == Passing::kReference) {
            if (!last) return to.push(std::as_const(element), delivery);
          }
          to.push(std::move(element), delivery);
        },
    .keep = [](void* value, bool last) -> void* {
      T& element = *static_cast<T*>(value);
      if constexpr (kPassing<T> != Passing::kMove) {
        if (!last) return new T(std::as_const(element));
      }
      return new T(std::move(element));
    },
    .free = [](void* kept) { delete static_cast<T*>(kept); },
    .type = &typeid(T),
};

}  // namespace penstock::detail
