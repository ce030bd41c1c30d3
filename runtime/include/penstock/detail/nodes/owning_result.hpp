// Keeps views from dangling in map_async(), map_blocking(), map_batches() and a map() of a coroutine. These nodes may
// destroy an element before they emit its result. If the function returns a std::string_view of a part of the element,
// that view would refer to freed memory. So the nodes wrap such a function, and emit a std::string instead.
#pragma once

#include <optional>
#include <type_traits>

#include "penstock/detail/calls/local_call.hpp"
#include "penstock/detail/calls/owning.hpp"
#include "penstock/detail/graph/passing.hpp"

namespace penstock::detail {

// Wraps the function of those kinds of map() whose input may be gone before its result is emitted. It copies the data
// that the views in the result refer to, while the element still exists.
template <class F, class T>
struct WithOwningResult {
  auto operator()(const T& element) const {
    if constexpr (IsAwaitable<CallResult<F, T>>::value) {
      return awaited<typename IsAwaitable<CallResult<F, T>>::Value>(element);
    } else {
      return detail::owning_copy(detail::invoke(function, element));
    }
  }
  template <class R>
  asio::awaitable<Owning<R>> awaited(const T& element) const {
    co_return detail::owning_copy(co_await detail::invoke(function, element));
  }

  F function;
};

// Whether a result of type R can be replaced by a copy of its data without changing its meaning. That holds for views
// of text, and for const references to types that are not polymorphic. It does not hold for a pointer or a
// std::reference_wrapper, which may stand for the object itself.
template <class R>
inline constexpr bool kIsAsGoodAsCopy =
    IsOwning<R> ? !std::is_reference_v<R> ||
                      (std::is_const_v<std::remove_reference_t<R>> && !std::is_polymorphic_v<std::remove_cvref_t<R>>)
                : TextView<std::remove_cvref_t<R>>;
template <template <class...> class Whole, class... Part>
  requires(PairOrTuple<Whole<Part...>> || kIs<Whole<Part...>, std::optional> || kIsPlainVector<Whole<Part...>>)
inline constexpr bool kIsAsGoodAsCopy<Whole<Part...>> = (kIsAsGoodAsCopy<Part> && ...);

// Whether a node must wrap the function F, which takes a T and returns an R.
template <class F, class T, class R>
concept NeedsOwningResult =
    !IsOwning<R> && kIsAsGoodAsCopy<R> && kCopyable<Owning<R>> && ElementCall<F, T>::kFit == Fit::kConst;

}  // namespace penstock::detail
