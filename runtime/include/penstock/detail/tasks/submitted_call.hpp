// How a worker passes the arguments of submit() to the function.
#pragma once

#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/calls/copyable.hpp"
#include "penstock/detail/invoke.hpp"

namespace penstock::detail {

// A call that gives its arguments away, so that the function can take a std::unique_ptr by value.
template <class F, class... Args>
struct MovingCall {
  using Raw = InvokeResult<const F&, Args...>;
  using Result = ValueOf<Raw>;

  static Result call(const F& function, Args&... args) {
    if constexpr (std::is_void_v<Raw>) {
      detail::invoke(function, std::move(args)...);
      return {};
    } else {
      return detail::invoke(function, std::move(args)...);
    }
  }
};

// A generic function is left out, because its body might not compile with arguments that are not const.
template <class F, class... Args>
concept TakesOwnership =
    (!kCopyable<Args> || ...) && std::tuple_size_v<typename ParametersOf<F>::Type> > 0 && Invocable<const F&, Args...>;

template <class F, class... Args>
using SubmittedCall = std::conditional_t<TakesOwnership<F, Args...>, MovingCall<F, Args...>, PlainCall<F, Args...>>;

}  // namespace penstock::detail
