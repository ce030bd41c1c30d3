// Binds extra arguments to functions that a node calls in more than one way: those of filter, remove and accumulate.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/invoke.hpp"

namespace penstock {

// For accumulate() functions that return {state, output}.
struct ReturnsState {};
inline constexpr ReturnsState returns_state{};
// Makes accumulate() emit {state, output}.
struct WithState {};
inline constexpr WithState with_state{};

namespace detail {

// Calls a function with the extra arguments after the others.
template <class F, class... Extra>
struct WithExtra {
  std::tuple<F, std::tuple<Extra...>> made_of;

  template <class... Args>
    requires std::is_invocable_v<const F&, Args..., const Extra&...>
  decltype(auto) operator()(Args&&... args) const {
    return detail::apply(
        [&](const Extra&... extra) -> decltype(auto) {
          return detail::invoke(std::get<0>(made_of), std::forward<Args>(args)..., extra...);
        },
        std::get<1>(made_of));
  }
};

// Returns the function itself if there are no extra arguments.
template <class F, class... Extra>
auto with_extra(F function, Extra... extra) {
  if constexpr (sizeof...(Extra) == 0) {
    return function;
  } else {
    using Extras = std::tuple<Stored<Extra>...>;
    return WithExtra<F, Stored<Extra>...>{{std::move(function), Extras(std::move(extra)...)}};
  }
}

// The arguments of accumulate() after its function: [start, ][returns_state, ][with_state, ]extra...
template <class... Given>
class AccumulateArguments {
  static constexpr std::size_t kCount = sizeof...(Given);
  static constexpr bool kIsReturnsState[kCount + 2] = {std::is_same_v<Given, ReturnsState>...};
  static constexpr bool kIsWithState[kCount + 2] = {std::is_same_v<Given, WithState>...};

 public:
  static constexpr bool kHasStart = kCount > 0 && !kIsReturnsState[0] && !kIsWithState[0];
  static constexpr bool kReturnsState = kIsReturnsState[kHasStart];
  static constexpr bool kWithState = kIsWithState[kHasStart + kReturnsState];

  // The type of the start value. Without one, the first element is the first state.
  template <class T>
  using Start = std::tuple_element_t<kHasStart ? 0 : kCount, std::tuple<Given..., T>>;

  template <class State>
  static std::optional<State> start(const Given&... given) {
    if constexpr (kHasStart) {
      return State(std::get<0>(std::tie(given...)));
    } else {
      return std::nullopt;
    }
  }

  template <class F>
  static auto bind(F function, const Given&... given) {
    constexpr std::size_t kFirst = kHasStart + kReturnsState + kWithState;
    if constexpr (kFirst == kCount) {
      return function;
    } else {
      const auto all = std::tie(given...);
      return [&]<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
        return with_extra(std::move(function), std::get<kFirst + kIndex>(all)...);
      }(std::make_index_sequence<kCount - kFirst>());
    }
  }
};

}  // namespace detail
}  // namespace penstock
