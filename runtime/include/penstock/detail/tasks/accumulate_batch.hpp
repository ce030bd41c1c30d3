// A batch of elements that one worker accumulates in order. The state travels with the batch.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/codec/exception_codec.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/detail/tasks/registration.hpp"
#include "penstock/detail/tasks/task_context.hpp"

namespace penstock::detail {

// An element of a batch. Normally `bytes` contains its encoding, so that an element that cannot be decoded does not
// spoil the others. A value that was stored on a worker is in `value` instead, because its length is not known in
// advance: it may change if the value has to be recomputed.
template <class T>
struct AccumulateElement {
  std::string bytes;
  std::optional<T> value;
};

template <class T>
struct AccumulateInput {
  std::string state;       // the encoded state
  bool has_state = false;  // false: the first element becomes the state
  std::vector<AccumulateElement<T>> elements;
};

// Writes an AccumulateInput<T> without knowing T.
class AccumulateBatchWriter {
 public:
  AccumulateBatchWriter(const std::string& state, bool has_state, std::size_t elements, std::string& out) : out_(out) {
    penstock::encode(state, out_);
    penstock::encode(has_state, out_);
    encode_length(elements, out_);
  }
  void add(std::string_view element) {
    encode_length(element.size(), out_);
    out_ += element;
    penstock::encode(false, out_);
  }
  // Announces an element whose value the caller appends to `out` itself.
  void announce() {
    encode_length(0, out_);
    penstock::encode(true, out_);
  }

 private:
  std::string& out_;
};

// The result or error of one element. If the function throws, the state stays as it was, unless the function changes it
// in place.
struct AccumulateItem {
  bool ok = false;
  std::string value;       // encoded result
  std::string error_type;  // empty if the element could not be decoded
  std::string error_text;
  std::string worker;         // the worker on which it failed
  std::uint32_t attempt = 0;  // the attempt of the batch in which it failed
  bool is_outage = false;
  std::string cause = {};  // the exception itself, as encode_exception() returns it

  // For the exception that is being handled.
  static AccumulateItem failed() {
    const TaskContext& context = task_context();
    try {
      throw;
    } catch (const BadInput& bad) {
      return {false, "", "", bad.text(), context.worker, context.attempt};
    } catch (...) {
      note_caught();
      ExceptionText what = describe_exception();
      return {false,
              "",
              std::move(what.type),
              std::move(what.text),
              context.worker,
              context.attempt,
              what.is_outage,
              encode_exception(std::current_exception())};
    }
  }
};

struct AccumulateOutput {
  std::string state;  // the encoded state; empty if there is none yet
  std::vector<AccumulateItem> items;
  std::string worker;  // the worker that ran the batch
};

template <class Raw, class S, bool kReturnsState>
struct AccumulateResult {
  static_assert(std::is_convertible_v<Raw, S>,
                "the function of accumulate must return the new state (or, with returns_state, a "
                "std::pair of the new state and the result).");
  using Out = S;
};
template <class Raw, class S>
struct AccumulateResult<Raw, S, true> {
  static_assert(!std::is_same_v<Raw, Raw>,
                "with returns_state, the function of accumulate must return a std::pair or std::tuple "
                "of the new state and the result.");
  using Out = S;
};
template <class Next, class Result, class S>
struct AccumulateResult<std::pair<Next, Result>, S, true> {
  using Out = Result;
};
template <class Next, class Result, class S>
struct AccumulateResult<std::tuple<Next, Result>, S, true> {
  using Out = Result;
};

// Whether F is void(S&, const T&), which changes the state in place.
template <class F, class S, class T>
consteval bool changes_in_place() {
  if constexpr (std::is_invocable_v<const F&, S&, const T&>) {
    return std::is_void_v<std::invoke_result_t<const F&, S&, const T&>>;
  } else {
    return false;
  }
}
template <class S>
struct StateCall {
  using Result = S;
};

template <class F, class S, class T, bool kReturnsState, bool kWithState>
struct [[gnu::visibility("hidden")]] AccumulateBatch {
  static constexpr bool kInPlace = changes_in_place<F, S, T>() && !kReturnsState;
  using Call = std::conditional_t<kInPlace, StateCall<S>, PlainCall<F, S, T>>;
  using Raw = typename Call::Result;
  using Result = typename AccumulateResult<Raw, S, kReturnsState>::Out;
  using Out = std::conditional_t<kWithState, std::pair<S, Result>, Result>;

  static AccumulateOutput run(const F& function, AccumulateInput<T>& input) {
    std::optional<S> state;
    if (input.has_state) decode_state(input.state, state.emplace());
    AccumulateOutput output;
    output.items.reserve(input.elements.size());
    std::size_t failures = 0;
    for (AccumulateElement<T>& element : input.elements) {
      output.items.push_back(item(function, state, element));
      if (!output.items.back().ok) ++failures;
    }
    note_batch(input.elements.size(), failures);
    if (state.has_value()) penstock::encode(*state, output.state);
    output.worker = task_context().worker;
    return output;
  }

  static void decode_state(std::string_view bytes, S& state) {
    const std::string error = decode_error(bytes, state);
    if (!error.empty()) throw BadInput("the state: " + error);
  }

  static void decode_element(std::string_view bytes, T& element) {
    const std::string error = decode_error(bytes, element);
    if (!error.empty()) throw BadInput("bad arguments: " + error);
  }

  // Assigns the state last, after everything that may throw. A function that changes the state in place is the
  // exception.
  static void step(const F& function, S& state, const T& value, std::string& out) {
    if constexpr (kInPlace) {
      detail::invoke(function, state, value);
      emit(state, state, out);
    } else if constexpr (kReturnsState) {
      auto [next, result] = Call::call(function, state, value);
      emit(next, result, out);
      state = std::move(next);
    } else {
      S next = Call::call(function, state, value);
      emit(next, next, out);
      state = std::move(next);
    }
  }

 private:
  static AccumulateItem item(const F& function, std::optional<S>& state, AccumulateElement<T>& element) {
    AccumulateItem item;
    try {
      auto decoded = detail::blank<T>();
      if (!element.value) decode_element(element.bytes, decoded);
      T& value = element.value ? *element.value : decoded;
      if (state.has_value()) {
        step(function, *state, value, item.value);
      } else {
        start(state, value, item.value);
      }
      item.ok = true;
    } catch (...) {
      item = AccumulateItem::failed();
    }
    return item;
  }

  static void start(std::optional<S>& state, T& value, std::string& out) {
    if constexpr (!std::is_constructible_v<S, const T&> || (kReturnsState && !std::is_constructible_v<Result, T>)) {
      throw BadInput("accumulate() needs a start value: an element cannot be converted to its state and result");
    } else {
      S first(std::as_const(value));
      if constexpr (kReturnsState) {
        emit(first, Result(std::move(value)), out);
      } else {
        emit(first, first, out);
      }
      state.emplace(std::move(first));
    }
  }

  // A pair is encoded as its two parts.
  static void emit(const S& state, const Result& result, std::string& out) {
    if constexpr (kWithState) penstock::encode(state, out);
    penstock::encode(result, out);
  }
};

}  // namespace penstock::detail
