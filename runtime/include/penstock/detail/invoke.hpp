// How a node calls a user function, both in local streams and on workers. The function is called as const. It gets a
// const reference to the element, or an rvalue if only that compiles or a worker owns the element. Calls that do not
// compile are explained with a static_assert.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

namespace penstock::detail {

// Like std::is_invocable, std::invoke, std::invoke_result and std::apply, which take the compiler longer.
template <class F, class... Args>
concept Invocable = requires(F&& function, Args&&... args) {
  static_cast<F&&>(function)(static_cast<Args&&>(args)...);
} || (std::is_member_pointer_v<std::remove_cvref_t<F>> && std::is_invocable_v<F, Args...>);

template <class F, class... Args>
inline constexpr bool kReadsField = false;
template <class Field, class T>
inline constexpr bool kReadsField<Field T::*, const T&> = !std::is_function_v<Field>;

template <class F, class... Args>
[[gnu::always_inline]] constexpr decltype(auto) invoke(F&& function, Args&&... args) {
  if constexpr (kReadsField<std::remove_cvref_t<F>, Args...>)
    return ((args, ...).*function);
  else if constexpr (std::is_member_pointer_v<std::remove_cvref_t<F>>)
    return std::invoke(function, static_cast<Args&&>(args)...);
  else
    return static_cast<F&&>(function)(static_cast<Args&&>(args)...);
}

template <class F, class... Args>
using InvokeResult = decltype(detail::invoke(std::declval<F>(), std::declval<Args>()...));

template <class F, class Tuple, std::size_t... kIndex>
[[gnu::always_inline]] constexpr decltype(auto) apply(F&& function, Tuple&& parts, std::index_sequence<kIndex...>) {
  return function(std::get<kIndex>(static_cast<Tuple&&>(parts))...);
}
template <class F, class Tuple>
[[gnu::always_inline]] constexpr decltype(auto) apply(F&& function, Tuple&& parts) {
  return detail::apply(function, static_cast<Tuple&&>(parts),
                       std::make_index_sequence<std::tuple_size_v<std::remove_reference_t<Tuple>>>());
}

// The default type of the function parameters of nodes and submit(). The compiler falls back to it if it cannot deduce
// a type, because the function is overloaded or a template. Its error then names this class and shows the constructor
// below.
struct OverloadedFunctionNeedsALambda {
  OverloadedFunctionNeedsALambda(...) = delete;  // write a lambda, as in map([](double x) { return std::sqrt(x); })

  // Avoids a second error.
  template <class First, class... Others>
  const First& operator()(const First& first, const Others&...) const {
    return first;
  }
};
// The default type of keys and projections. {} or no argument means the element itself.
struct ElementItselfOrALambda : std::identity {
  constexpr ElementItselfOrALambda() = default;
  template <class = void>
  ElementItselfOrALambda(...) = delete;  // write a lambda, as in mean([](double x) { return std::sqrt(x); })
};

// The type in which an extra argument is stored. A string literal becomes a std::string.
template <class E>
using Stored =
    std::conditional_t<std::is_same_v<std::decay_t<E>, const char*> || std::is_same_v<std::decay_t<E>, char*>,
                       std::string, std::decay_t<E>>;

// The result of a coroutine, such as asio::awaitable.
template <class R>
concept AwaitableResult =
    requires(R& result) { result.await_ready(); } || requires(R& result) { result.operator co_await(); };

// Replaces void by a type that has values.
template <class R>
using ValueOf = std::conditional_t<std::is_void_v<R>, std::monostate, std::remove_cvref_t<R>>;

// The result type of a call that was refused. Nodes downstream accept it, so that there is only one error.
struct Unknown {};
template <class T>
concept Known = !std::is_same_v<T, Unknown>;

enum class Fit { kConst, kRvalue, kMutable, kNone };

template <class F, class T, class... Extra>
consteval Fit fit_of() {
  if constexpr (!Known<T>)
    return Fit::kNone;
  else if constexpr (Invocable<const F&, const T&, const Extra&...>)
    return Fit::kConst;
  else if constexpr (Invocable<const F&, T, const Extra&...>)
    return Fit::kRvalue;
  else if constexpr (Invocable<F&, const T&, const Extra&...>)
    return Fit::kMutable;
  else if constexpr (Invocable<F&, T, const Extra&...>)
    return Fit::kMutable;
  else
    return Fit::kNone;
}

template <Fit kFit, class F, class T, class... Extra>
struct ResultOf {
  using Type = Unknown;  // the error was reported already
};
template <class F, class T, class... Extra>
struct ResultOf<Fit::kConst, F, T, Extra...> {
  using Type = InvokeResult<const F&, const T&, const Extra&...>;
};
template <class F, class T, class... Extra>
struct ResultOf<Fit::kRvalue, F, T, Extra...> {
  using Type = InvokeResult<const F&, T, const Extra&...>;
};

// Whether F accepts the parts of a tuple-like T as separate arguments.
template <class F, class T, class... Extra>
consteval bool takes_parts() {
  if constexpr (requires { std::tuple_size<T>::value; }) {
    return []<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      return Invocable<const F&, const std::tuple_element_t<kIndex, T>&..., const Extra&...>;
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else {
    return false;
  }
}

// Whether a call has failed only because F has an output parameter.
template <bool kHasFailed, class F, class... Args>
consteval bool writes_arguments() {
  if constexpr (kHasFailed) {
    return Invocable<const F&, Args&...>;
  } else {
    return false;
  }
}

// Explains why a call does not compile. It is not a member of ElementCall, because clang hides the members of a class
// with a failed static_assert.
template <Fit kFit, class F, class T, class... Extra>
consteval bool check_call() {
  constexpr bool kWantsParts = kFit == Fit::kNone && takes_parts<F, T, Extra...>();
  static_assert(!kWantsParts,
                "this function takes the parts of the element one by one: use starmap(), or take the "
                "element itself.");
  constexpr bool kWrites = !kWantsParts && writes_arguments < Known<T> && kFit == Fit::kNone, F, T, Extra... > ();
  static_assert(!kWrites,
                "this function takes the element or an extra argument as a non-const reference, and changes would be "
                "lost: take it by value or as a const reference, and return the result.");
  static_assert(kFit != Fit::kNone || kWantsParts || kWrites || !Known<T>,
                "this function cannot be called with the element type of the stream (and the extra "
                "arguments).");
  static_assert(kFit != Fit::kMutable,
                "this function is mutable (or its operator() is not const): its state would be lost, "
                "because every worker has a copy. Use accumulate, which keeps a state.");
  return kFit == Fit::kConst || kFit == Fit::kRvalue;
}

// The parameters of a function. Empty for overloaded functions and templates.
template <class F>
struct ParametersOf {
  using Type = std::tuple<>;
  using Declared = void();
};
template <class R, class... P, bool kNoexcept>
struct ParametersOf<R (*)(P...) noexcept(kNoexcept)> {
  using Type = std::tuple<std::remove_cvref_t<P>...>;
  using Declared = void(P...);
};
template <class R, class C, class... P, bool kNoexcept>
struct ParametersOf<R (C::*)(P...) const noexcept(kNoexcept)> {
  using Type = std::tuple<std::remove_cvref_t<P>...>;
  using Declared = void(P...);
};
template <class F>
  requires requires { &F::operator(); }
struct ParametersOf<F> : ParametersOf<decltype(&F::operator())> {};

template <class Parameters, class T>
inline constexpr bool kBeginsWith = false;
template <class T, class... Others>
inline constexpr bool kBeginsWith<void(T, Others...), T> = true;

// One call of an F with a T and extra arguments.
template <class F, class T, class... Extra>
struct ElementCall {
  static constexpr Fit kFit = fit_of<F, T, Extra...>();
  static constexpr bool kOk = check_call<kFit, F, T, Extra...>();
  using Raw = typename ResultOf<kOk ? kFit : Fit::kNone, F, T, Extra...>::Type;
  using Result = ValueOf<Raw>;
  static constexpr bool prefers_move() {
    return kFit == Fit::kRvalue || kBeginsWith<typename ParametersOf<F>::Declared, T>;
  }

  // For workers, which own `value`. Moves from it, unless that could choose another overload.
  static Result call(const F& function, T& value, const Extra&... extra) {
    [[maybe_unused]] constexpr bool kMoves = prefers_move() && Invocable<const F&, T, const Extra&...>;
    if constexpr (!kOk) {
      return {};
    } else if constexpr (std::is_void_v<Raw>) {
      if constexpr (!kMoves)
        detail::invoke(function, std::as_const(value), extra...);
      else
        detail::invoke(function, std::move(value), extra...);
      return {};
    } else if constexpr (!kMoves) {
      return detail::invoke(function, std::as_const(value), extra...);
    } else {
      return detail::invoke(function, std::move(value), extra...);
    }
  }
};

// A call whose arguments are all const, for submit() and accumulate().
template <class F, class... Args>
struct PlainCall {
  static constexpr bool kOk = Invocable<const F&, const Args&...>;
  static constexpr bool kMutable = !kOk && Invocable<F&, const Args&...>;
  static_assert(!kMutable,
                "this function is mutable (or its operator() is not const): its state would be lost, "
                "because every worker has a copy. Use accumulate, which keeps a state.");
  static constexpr bool kWrites = writes_arguments < !kOk && !kMutable, F, Args... > ();
  static_assert(!kWrites,
                "this function takes an argument as a non-const reference, but a worker has only a copy of it: take it "
                "by value or as a const reference, and return the result.");
  static_assert(kOk || kMutable || kWrites, "this function cannot be called with these arguments.");
  using Raw =
      typename std::conditional_t<kOk, std::invoke_result<const F&, const Args&...>, std::type_identity<Unknown>>::type;
  using Result = ValueOf<Raw>;

  static Result call(const F& function, const Args&... args) {
    if constexpr (!kOk) {
      return {};
    } else if constexpr (std::is_void_v<Raw>) {
      detail::invoke(function, args...);
      return {};
    } else {
      return detail::invoke(function, args...);
    }
  }
};

template <class T>
concept TupleLike = requires { std::tuple_size<T>::value; };

template <class F, class T, class Index, class... Extra>
struct StarmapParts;
template <class F, class T, std::size_t... kIndex, class... Extra>
struct StarmapParts<F, T, std::index_sequence<kIndex...>, Extra...> {
  using Call = PlainCall<F, std::remove_cvref_t<std::tuple_element_t<kIndex, T>>..., Extra...>;
  static auto call(const F& function, const T& value, const Extra&... extra) {
    return Call::call(function, std::get<kIndex>(value)..., extra...);
  }
};

template <class T>
consteval std::size_t tuple_size_or_zero() {
  static_assert(TupleLike<T>, "starmap needs elements that are tuples, pairs or arrays.");
  if constexpr (TupleLike<T>)
    return std::tuple_size_v<T>;
  else
    return 0;
}

template <class F, class T, class... Extra>
struct StarmapCall : StarmapParts<F, T, std::make_index_sequence<tuple_size_or_zero<T>()>, Extra...> {
  using Result = typename StarmapCall::Call::Result;
};

}  // namespace penstock::detail
