// from_periodic(f, interval): emits f() immediately after start(), and then every `interval`.
//
//   out  1----2----3----     from_periodic(next, 5)
//
// The times are multiples of the interval after start(), so they do not drift. If the stream is too slow, the source
// skips the times that it missed. Elements never pile up, because f is called only when its result can be emitted.
//
// Parameters:
// - f: a function without parameters that returns the element.
// - interval: the time between two elements. Must be positive.
// - options.loop: the loop that the source runs on. Default: the loop of the graph.
//
// Errors: throws Error if the interval is not positive. If f throws, the source's ErrorPolicy handles the exception,
// and f is called again at the next time.
//
// Thread safety: from_periodic() may be called from any thread. f runs on the loop's thread.
//
// Example:
//
//   auto temperatures = penstock::from_periodic(read_sensor, 500ms);
//   temperatures.sink(show);
//   temperatures.start();
#pragma once

#include <functional>
#include <type_traits>
#include <utility>

#include "penstock/detail/invoke.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/sources/from_coroutine.hpp"

namespace penstock {
namespace detail {

template <class T, class F>
asio::awaitable<void> emit_periodically(Emitter<T> out, F* function, Duration interval) {
  const auto loop = out.loop();
  for (TimePoint next = loop->now();;) {
    std::optional<T> value;
    try {
      value.emplace(detail::invoke(*function));
    } catch (...) {
      out.report(std::current_exception());
    }
    if (value) co_await out.emit(std::move(*value));
    const TimePoint now = loop->now();
    next += interval * ((now - next) / interval + 1);
    co_await out.pause(next - now);
  }
}

}  // namespace detail

// Returns a source that emits function() immediately after start(), and then every `interval`.
template <class F = detail::OverloadedFunctionNeedsALambda>
auto from_periodic(F function, Interval interval, TimeOptions options = {}) {
  static_assert(std::is_invocable_v<F&>, "from_periodic(f, interval) needs a function without arguments");
  using T = std::remove_cvref_t<std::invoke_result_t<F&>>;
  static_assert(!std::is_void_v<T>, "from_periodic(f, interval) needs a function that returns the element");
  return detail::make_coroutine_source<T>(
      "from_periodic",
      [function = std::move(function), interval = interval.positive("from_periodic(): the interval")](
          Emitter<T> out) mutable { return detail::emit_periodically<T, F>(out, &function, interval); },
      {options.loop, false});
}

}  // namespace penstock
