// ErrorPolicy: how a node handles an exception of its function. Set it with on_error().
//
// - raise(): throws the exception from the emit() that waits for the element. This is the default.
// - skip(): drops the element.
// - dead_letter(errors): emits the element and its exception into the stream `errors`.
// - dead_letter_file(path) of formats.hpp: writes the element and its error into a file.
// - retry(times, pause, then): calls the function again, and applies `then` if it still fails.
// - wait_out(other): retries an outage until it is over, and applies `other` to all other errors.
//
// A failed element never stops its node: the other elements continue in every case.
//
// skip() and dead_letter() apply only if the element itself is at fault. They raise an outage, such as Unavailable
// (error.hpp), CodeNotAvailable or NoWorker, and the element does not count as done (token.hpp). There are two
// exceptions: without persist(), they also apply to a reached limit such as max_windows, and to std::bad_alloc.
//
// Errors: retry() throws Error if `times` or `pause` is negative. A source has nothing to retry, so its on_error()
// throws Error for retry() and wait_out().
//
// Thread safety: the policy is applied where the function runs: on the graph's loop, or on the thread that emits.
//
// Example:
//
//   source.map(parse).on_error(ErrorPolicy::skip());
//   source.map(parse).on_error(ErrorPolicy::dead_letter(errors));  // errors is a Stream<Failure>
//   source.map(fetch).on_error(ErrorPolicy::retry(3, 100ms));
//   source.map(fetch).on_error(ErrorPolicy::wait_out(ErrorPolicy::skip()));
#pragma once

#include <algorithm>
#include <any>
#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <string>
#include <utility>

#include "penstock/interval.hpp"
#include "penstock/origin.hpp"
#include "penstock/size.hpp"

namespace penstock {

// An element that failed, as a dead-letter stream gets it.
struct Failure {
  // The exception.
  std::exception_ptr error;
  // The node that failed: its name, or its kind if it has no name: "map". After gather(), it is the name of the
  // gather(), or that of the map_batches() in which the element has failed.
  std::string node;
  // The element that entered the node, with its type there: std::any_cast<Order>(failure.element).
  //
  // After gather(), it is the element that entered scatter(). After flatten(), it is the range that contained the item.
  // After window(n) and window(time), it is the element that caused the result. It is empty if:
  // - the element cannot be copied, or
  // - the failure does not belong to one element, for example at the end of a stream, or
  // - a node upstream combined several elements into one: partition(), sliding_window(), zip() and similar nodes.
  std::any element = {};

  // The message of the exception, or "unknown exception" if it has none.
  std::string message() const { return text(); }
  // Another name for message().
  std::string text() const;
  // Where the element came from, such as a file and a line: see origin.hpp.
  ElementOrigin origin() const { return origin_of(error); }
};

namespace detail {

// The pause before the next attempt of something that has failed `failed` times, which is at least 1. The pause doubles
// after each failure.
inline Duration pause_after(Duration first, unsigned failed) {
  const auto factor = 1U << std::min(failed - 1, 20U);
  return first < Interval::kLongest / factor ? first * factor : Interval::kLongest;
}

// How often one element has been retried.
struct Retried {
  unsigned times = 0;    // for retry()
  unsigned outages = 0;  // for wait_out()
};

}  // namespace detail

template <class T>
class Stream;

// How a node handles an exception of its function. Set it with on_error().
class ErrorPolicy {
 public:
  // How the node handles an element that failed after its last retry.
  enum class Kind : std::uint8_t { kRaise, kSkip, kDeadLetter };

  // The number of retries, and the pause before the first one. The pause doubles after each failure.
  struct Retry {
    unsigned times = 0;
    Duration pause{0};
    // The longest pause of wait_out(). 0 without that policy.
    Duration longest_outage_pause{0};
  };

  // Throws the exception from the emit() that waits for the element. If no emit() waits, because a node upstream
  // decouples (buffer, delay, scatter, ...), the graph's error handler and the next drain() get it. This is the
  // default.
  static ErrorPolicy raise() { return ErrorPolicy(Kind::kRaise); }

  // Drops the element.
  static ErrorPolicy skip() { return ErrorPolicy(Kind::kSkip); }

  // Emits the element and its exception into the stream `errors`, which becomes part of this graph.
  //
  // `errors` may lead back to the node, to repair elements. Nodes downstream of `errors` can have this policy too. If
  // their failures would only come back to them, they are raised instead.
  static ErrorPolicy dead_letter(const Stream<Failure>& errors);

  // The same with a new stream for each node that gets this policy.
  static ErrorPolicy dead_letter_each(std::function<Stream<Failure>()> make_errors);

  // Retries a failed element up to `times` times, then applies `then`.
  //
  // - pause: the time before the first retry. It doubles after each failure. Default: no pause. With a pause, the graph
  //   needs a loop.
  //
  // emit() blocks during the retries, and the following elements wait, so that the order is kept. Sinks that send to a
  // server (to_kafka, to_mqtt, any SendingSink) are different: they send other elements during the pause. Elements that
  // cannot be copied are not retried. If a node has already emitted something before it failed (flatten), a retry emits
  // it again.
  static ErrorPolicy retry(Size times, Interval pause = {}, ErrorPolicy then = raise());

  // Retries an element as long as it fails with an outage, such as Unavailable (error.hpp). `other` handles all other errors.
  //
  // - longest_pause: the pause begins at 100 ms, and doubles up to this time. Default: 10 s.
  //
  // The elements wait as they do for retry(), and the log tells about the outage once a minute. After Ctrl-C or SIGTERM in
  // run(), the outage is raised instead. A reached limit and a lack of memory are not retried. On a gather(), it covers the
  // functions of map(), filter(), starmap() and map_batches() on the workers, but not those that have a state.
  static ErrorPolicy wait_out(ErrorPolicy other = raise(), Interval longest_pause = std::chrono::seconds{10});

  // How the node handles an element that failed after its last retry.
  Kind kind() const { return kind_; }
  // The number of retries and the pause. 0 retries without ErrorPolicy::retry().
  const Retry& retries() const { return retry_; }

 private:
  explicit ErrorPolicy(Kind kind) : kind_(kind) {}
  friend class NodeHandle;

  Kind kind_;
  Retry retry_;
  std::function<void(const class NodeHandle&)> attach_;
};

inline ErrorPolicy ErrorPolicy::retry(Size times, Interval pause, ErrorPolicy then) {
  then.retry_ = {times.count_at_least(0, "ErrorPolicy::retry(): times"),
                 pause.not_negative("ErrorPolicy::retry(): the pause"), then.retry_.longest_outage_pause};
  return then;
}

inline ErrorPolicy ErrorPolicy::wait_out(ErrorPolicy other, Interval longest_pause) {
  other.retry_.longest_outage_pause = longest_pause.positive("ErrorPolicy::wait_out(): the longest pause");
  return other;
}

}  // namespace penstock
