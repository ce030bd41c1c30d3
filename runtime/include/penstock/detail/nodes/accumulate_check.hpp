// Checks the function of accumulate() at compile time, with readable errors.
#pragma once

#include <algorithm>
#include <functional>
#include <limits>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/calls/accumulate_warnings.hpp"
#include "penstock/detail/graph/passing.hpp"
#include "penstock/detail/invoke.hpp"

namespace penstock::detail {

// Whether F is void(State&, const T&), which changes the state in place.
template <class F, class State, class T>
concept InPlace = std::is_void_v<std::invoke_result_t<const F&, State&, const T&>>;

// Whether R is a valid result of a function with returns_state.
template <class R, class State>
consteval bool is_state_and_output() {
  if constexpr (requires { std::tuple_size<R>::value; }) {
    if constexpr (std::tuple_size_v<R> == 2) return std::is_assignable_v<State&, std::tuple_element_t<0, R>>;
  }
  return false;
}

enum class AccumulateForm { kState, kStateAndOutput };
template <class Arguments>
consteval AccumulateForm form_of() {
  return Arguments::kReturnsState ? AccumulateForm::kStateAndOutput : AccumulateForm::kState;
}

// The type of the new state within a function's result.
template <class R, AccumulateForm kForm>
struct NextState {
  using Type = std::remove_cvref_t<R>;
};
template <class R>
  requires TupleLike<std::remove_cvref_t<R>>
struct NextState<R, AccumulateForm::kStateAndOutput> {
  using Type = std::remove_cvref_t<std::tuple_element_t<0, std::remove_cvref_t<R>>>;
};

template <class F, class Start, class T, AccumulateForm kForm>
consteval auto state_type() {
  using Text = Stored<Start>;  // std::string for a string literal
  if constexpr (std::is_same_v<Start, int> && std::is_invocable_v<const F&, const int&, const T&>) {
    using Next = typename NextState<std::invoke_result_t<const F&, const int&, const T&>, kForm>::Type;
    constexpr bool kLarger =
        std::is_integral_v<Next> && std::numeric_limits<Next>::digits > std::numeric_limits<int>::digits;
    return std::type_identity<std::conditional_t<kLarger, Next, int>>();
  } else if constexpr (!std::is_same_v<Start, Text> && std::is_invocable_v<const F&, Text&, const T&>) {
    using Next = typename NextState<std::invoke_result_t<const F&, Text&, const T&>, kForm>::Type;
    constexpr bool kIsText = std::is_void_v<Next> || std::is_same_v<Next, Text>;
    return std::type_identity<std::conditional_t<kIsText, Text, std::decay_t<Start>>>();
  } else {
    return std::type_identity<Start>();
  }
}

// The type of the state for a given start value. It is the type of the start value, except for literals: if the
// function returns a larger integer than int, or a std::string, then 0 or "" starts a state of that type.
template <class F, class Start, class T, AccumulateForm kForm = AccumulateForm::kState>
using StateFrom = typename decltype(state_type<F, Start, T, kForm>())::type;

// The type of the state for the arguments of accumulate(). Without a start value it is the element type.
template <class Arguments, class F, class T>
consteval auto state_of() {
  if constexpr (Arguments::kHasStart) {
    using Start = typename Arguments::template Start<T>;
    return std::type_identity<StateFrom<F, Start, T, form_of<Arguments>()>>();
  } else {
    return std::type_identity<T>();
  }
}
template <class Arguments, class F, class T>
using StateOf = typename decltype(state_of<Arguments, F, T>())::type;

// Whether assigning an R to a State loses fractions. Looks into pairs and tuples too.
template <class State, class R>
consteval bool cuts_off_fractions() {
  if constexpr (TupleLike<State> && TupleLike<R>) {
    return []<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      return (cuts_off_fractions<std::tuple_element_t<kIndex, State>,
                                 std::remove_cvref_t<std::tuple_element_t<kIndex, R>>>() ||
              ...);
    }(std::make_index_sequence<std::min(std::tuple_size_v<State>, std::tuple_size_v<R>)>());
  } else {
    return std::is_integral_v<State> && std::is_floating_point_v<R>;
  }
}

// Whether assigning an R to a State may overflow. Results up to the size of int are accepted, because arithmetic
// promotes small integers to int. Pairs and tuples are accepted too, because their integers are often just counts.
template <class State, class R>
consteval bool cuts_off_bits() {
  if constexpr (std::is_integral_v<State> && std::is_integral_v<R> && !std::is_same_v<State, bool>) {
    return sizeof(R) > std::max(sizeof(State), sizeof(int));
  }
  return false;
}

template <class F, class State, class T, AccumulateForm kForm>
consteval void warn_of_lost_numbers() {
  using Next = typename NextState<std::invoke_result_t<const F&, const State&, const T&>, kForm>::Type;
  warn_of_state<State, cuts_off_fractions<State, Next>(), cuts_off_bits<State, Next>()>();
}

// Checks everything at compile time. Use it in `if constexpr`, so that a refused function causes no further errors.
template <class F, class State, class T, AccumulateForm kForm = AccumulateForm::kState>
consteval bool can_accumulate() {
  static_assert(kCopyable<State>,
                "accumulate() keeps its state and passes it on, so the state must be copyable: keep what "
                "cannot be copied in a std::shared_ptr");
  constexpr bool kCallable = std::is_invocable_v<const F&, State&, const T&>;
  static_assert(kCallable || !Known<T>,
                "accumulate() and keyed_accumulate() need State f(const State&, const T&) or void f(State&, "
                "const T&) for the start value's type and the element type of the stream");
  if constexpr (!kCopyable<State> || !kCallable) {
    return false;
  } else if constexpr (std::is_invocable_v<const F&, const State&, const T&>) {
    using Result = std::invoke_result_t<const F&, const State&, const T&>;
    constexpr bool kReturns = !std::is_void_v<Result>;
    static_assert(kReturns,
                  "this function of accumulate() or keyed_accumulate() returns nothing and cannot change its "
                  "state: return the new state, or take it as State&");
    if constexpr (!kReturns) {
      return false;
    } else if constexpr (kForm == AccumulateForm::kState) {
      constexpr bool kIsState = std::is_assignable_v<State&, Result>;
      static_assert(kIsState,
                    "the function of accumulate() and keyed_accumulate() must return the new state: a value "
                    "of the start value's type, or of a type that converts to it");
      if constexpr (kIsState) warn_of_lost_numbers<F, State, T, kForm>();
      return kIsState;
    } else {
      constexpr bool kIsPair = is_state_and_output<std::remove_cvref_t<Result>, State>();
      static_assert(kIsPair,
                    "with returns_state, the function of accumulate() must return a std::pair or std::tuple of "
                    "the new state and the output");
      if constexpr (kIsPair) warn_of_lost_numbers<F, State, T, kForm>();
      return kIsPair;
    }
  } else {
    constexpr bool kInPlace = InPlace<F, State, T> && kForm == AccumulateForm::kState;
    static_assert(kInPlace,
                  "a function of accumulate() or keyed_accumulate() that takes State& changes it and returns "
                  "nothing: take const State& to return something");
    return kInPlace;
  }
}

// The same check for callers that compile the call anyway.
template <class F, class State, class T, AccumulateForm kForm = AccumulateForm::kState>
constexpr void check_accumulate() {
  static_cast<void>(can_accumulate<F, State, T, kForm>());
}

// The type of the output: the second part of the function's result with returns_state, otherwise the state.
template <class F, class State, class T, bool kReturnsState>
struct OutputOf {
  using Type = State;
};
template <class F, class State, class T>
struct OutputOf<F, State, T, true> {
  using Type = std::remove_cvref_t<std::tuple_element_t<1, std::invoke_result_t<const F&, const State&, const T&>>>;
};

// Whether the first element can be emitted as the first output.
template <class Output, class T, bool kHasStart>
consteval bool can_begin() {
  constexpr bool kFits = kHasStart || std::is_constructible_v<Output, const T&>;
  static_assert(kFits,
                "accumulate() without a start value emits the first element as it is, so the function must return "
                "outputs of its type: give a start value, as in accumulate(f, start, returns_state)");
  return kFits;
}

}  // namespace penstock::detail
