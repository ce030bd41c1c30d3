// client.transform_reduce(range, initial, combine, function, extra...): runs a loop on the workers, and combines its results.
//
// It returns the result of this loop:
//
//   for (const auto& value : range) initial = combine(std::move(initial), function(value, extra...));
//
// Penstock divides the range into tasks. It keeps the order of the values, so `combine` must be associative, but need not be
// commutative. The grouping depends only on the length of the range. So a floating-point result has the same digits on
// any cluster, although they may differ from those of the loop. If T consists of numbers, the client tries both groupings of
// its first results, and throws Error if they differ by more than rounding.
//
// Parameters:
// - range: any range, also a single-pass one. Its values are sent with the tasks, but std::views::iota is never expanded.
// - initial: the first value, and the result for an empty range. Its type T is the type of the result.
// - combine: takes two T and returns a T, as std::plus<>() does. It gets rvalues, so it can append to its left side. It runs
//   on workers and in the client.
// - function: a function of task.hpp. Its result converts to T, or `combine` adds it to a T with a second overload or as a
//   template. In the second case, `initial` or T{} must be neutral.
// - extra...: values, futures, Broadcast handles or per_worker() objects. Each worker receives each of them once. Workers keep a value
//   of more than 64 KiB for 2 seconds after the call, and the next call sends it only if it has changed.
//
// The options of Client::with() apply to each task. The deadline counts from the beginning of the call.
//
// Errors: throws the TaskError of the first value that fails, and cancels the remaining tasks. If `combine` throws in the client,
// the call throws that exception itself. It throws Error if it needs a neutral T and finds none. An integer `initial` does
// not compile if it would cut off fractions or bits.
//
// Thread safety: it is thread-safe, and blocks until the result is complete. A task may call it too. Workers call both
// functions for several elements at the same time.
//
// Example:
//
//   const auto term = [](int i, double power) { return std::pow(i, power); };
//   const double sum = client.transform_reduce(std::views::iota(1, 1000), 0.0, std::plus<>(), term, -2.0);
#pragma once

#include <ranges>
#include <string>
#include <type_traits>
#include <utility>

#include "penstock/client.hpp"
#include "penstock/detail/nodes/accumulate_check.hpp"
#include "penstock/detail/reduction/associativity.hpp"
#include "penstock/detail/reduction/reduction.hpp"
#include "penstock/detail/reduction/task.hpp"

namespace penstock {
namespace detail {

template <class T, class Result>
consteval bool narrows_result() {
  if constexpr (std::is_same_v<T, Result>) {
    return false;
  } else {
    return cuts_off_fractions<T, Result>() || cuts_off_bits<T, Result>();
  }
}

// Explains why the types of a call do not fit together.
template <class T, class Combine, class Term>
consteval bool can_reduce() {
  constexpr bool kCombines = Combines<Combine, T, T>;
  static_assert(kCombines,
                "transform_reduce(): `combine` must take two values of the type of `initial`, and return one. The "
                "arguments are (range, initial, combine, function, extra...).");
  if constexpr (kCombines && Known<Term>) {
    constexpr bool kTakesTerm = std::is_convertible_v<Term, T> || Combines<Combine, T, Term>;
    static_assert(kTakesTerm,
                  "transform_reduce(): the function's result does not fit `initial`. Return the type of `initial`, or "
                  "give `combine` a second overload that takes that type and the function's result.");
    using Combined = std::remove_cvref_t<InvokeResult<const Combine&, LeftOperand<Combine, T, T>, T>>;
    constexpr bool kNarrows = narrows_result<T, Term>() || narrows_result<T, Combined>();
    static_assert(!kNarrows,
                  "transform_reduce(): `initial` is an integer that would cut off fractions or bits of the results. "
                  "Give it the type of the results, as in 0.0 or std::size_t{0}.");
    return kTakesTerm && !kNarrows;
  } else {
    return false;
  }
}

// Returns a value with which each leaf can begin: `initial` if repeating it changes nothing, or else T{}. `initial` is tried
// first, because T{} may have empty vectors that `combine` does not expect.
template <class T, class Combine>
T neutral_value(const T& initial, const Combine& combine) {
  const auto encoded_after = [&](T left) {
    T right = initial;
    combine_into(combine, left, right);
    std::string bytes;
    penstock::encode(left, bytes);
    return bytes;
  };
  std::string unchanged;
  penstock::encode(initial, unchanged);
  if (encoded_after(initial) == unchanged) return initial;
  if constexpr (requires { T{}; }) {
    if (are_same_in_any_order(encoded_after(T{}), std::move(unchanged))) return T{};
  }
  throw_no_neutral_value();
}

}  // namespace detail

template <class Range, class T, class Combine, class F, class... Extra>
T Client::transform_reduce(Range&& range, T initial, const Combine& combine, const F& function,
                           const Extra&... extra) const {
  using Reader = detail::ReaderOf<std::remove_reference_t<Range>>;
  using Combiner = std::decay_t<Combine>;
  using Task =
      detail::ReductionTask<std::decay_t<F>, Combiner, T, typename Reader::Cursor, detail::ArgumentOf<Extra>...>;
  if constexpr (detail::can_reduce<T, Combiner, typename Task::Term>()) {
    static_cast<void>(sizeof(detail::Anchor<&Task::registered>));
    const Combiner& combiner = combine;
    detail::Reduction reduction(port(), options(), Task::entry, Task::functions(function, combiner));
    Reader reader(range);
    if (reader.length() == 0U) return initial;
    if constexpr (Task::kNeedsNeutral) reduction.add(detail::neutral_value(initial, combiner));
    (reduction.add(extra), ...);
    detail::SubtreeResults<T, Combiner> results(combiner);
    detail::AssociativityCheck<T, Combiner> associativity(initial, combiner);
    reduction.run(
        reader, [this] { begin_task(); },
        [&](Decoder& in, std::uint64_t length) {
          T result = detail::blank<T>();
          if (!in.read(result)) detail::check_decoded(in);
          associativity.add(result);
          results.add(std::move(result), length);
        });
    associativity.finish();
    if (results.empty()) return initial;
    T total = results.total();
    detail::combine_into(combiner, initial, total);
  }
  return initial;
}

}  // namespace penstock
