// The task of transform_reduce(), which computes subtrees of tree.hpp. Its constants are the two functions and the extra
// arguments. Its input is its Positions, and then their elements. Its output is the results of the subtrees, one after the other.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/reduction/elements.hpp"
#include "penstock/detail/reduction/tree.hpp"
#include "penstock/task.hpp"
#include "penstock/this_task.hpp"

namespace penstock::detail {

// An argument among the constants: the name of a broadcast value, or an empty name and the value itself.
template <class T>
class ReductionConstant {
 public:
  bool decode(Decoder& in) {
    if (!in.read(name_)) return false;
    if (!name_.empty()) return true;
    if constexpr (std::is_default_constructible_v<T>) {
      return in.read(value_.emplace());
    } else {
      return in.read(value_.emplace(detail::blank<T>()));
    }
  }
  // Throws MissingSharedValue if this process must get the value first.
  std::shared_ptr<const T> get() const {
    auto value = name_.empty() ? std::shared_ptr<const T>(std::shared_ptr<void>(), &*value_) : shared_value<T>(name_);
    prepare(*value);
    return value;
  }

 private:
  std::string name_;
  std::optional<T> value_;
};

// Returns the value behind a handle, unless the function may want the handle. Each access through a handle takes a lock,
// which is too slow for each element.
template <class F, std::size_t kParameter, class Extra>
decltype(auto) without_handle(const Extra& extra) {
  using Parameters = typename ParametersOf<F>::Type;
  if constexpr (!kIsHandle<Extra> || kParameter >= std::tuple_size_v<Parameters>) {
    return extra;
  } else if constexpr (std::is_convertible_v<decltype(*extra), const std::tuple_element_t<kParameter, Parameters>&>) {
    return *extra;
  } else {
    return extra;
  }
}

// Whether `combine` treats a Term like the T to which it converts. An overload or a template may treat it differently.
template <class Term, class T, class Combine>
consteval bool stands_for() {
  if constexpr (!std::is_convertible_v<Term, T>) {
    return false;
  } else if constexpr (std::is_same_v<Term, T> || std::tuple_size_v<typename ParametersOf<Combine>::Type> > 0 ||
                       (std::is_arithmetic_v<T> && std::is_arithmetic_v<Term> && LibraryClass<Combine>)) {
    return true;
  } else {
    return !Combines<Combine, T, Term>;
  }
}

struct ReductionInput {
  Positions positions;
  std::string_view elements;
  std::shared_ptr<const void> owner;  // of `elements`
};
void decode_reduction_input(Decoder& in, Value& value);

template <class F, class Combine, class T, class Cursor, class... Extra>
struct [[gnu::visibility("hidden")]] ReductionTask
    : TaskType<ReductionTask<F, Combine, T, Cursor, Extra...>, F, ReductionInput, std::deque<T>> {
  using Element = typename Cursor::Element;
  using Call = ElementCall<F, Element, Extra...>;
  using Term = typename Call::Result;
  // A leaf begins with its first term if that stands for a T, and otherwise with a neutral T from the client.
  static constexpr bool kNeedsNeutral = !stands_for<Term, T, Combine>();

  struct Constants {
    Kept<F> function;
    Kept<Combine> combine;
    ReductionConstant<std::conditional_t<kNeedsNeutral, T, std::monostate>> neutral;
    std::tuple<ReductionConstant<Extra>...> extra;
  };

  static std::string functions(const F& function, const Combine& combine) {
    std::string out;
    FunctionCodec<F>::encode(function, out);
    FunctionCodec<Combine>::encode(combine, out);
    return out;
  }
  static std::string signature() {
    return task_signature<F, Element, Extra...>("reduce" + FunctionCodec<Combine>::signature() + signature_of<T>());
  }
  static std::shared_ptr<const void> bind(std::string_view constants, std::string& error) {
    auto* const bound = new Constants();
    auto owner = share_object(bound, [](const void* same) { delete static_cast<const Constants*>(same); });
    Decoder in(constants);
    const bool ok = FunctionCodec<F>::decode(in, bound->function) &&
                    FunctionCodec<Combine>::decode(in, bound->combine) &&
                    (!kNeedsNeutral || bound->neutral.decode(in)) &&
                    detail::apply([&](auto&... extra) { return (extra.decode(in) && ...); }, bound->extra);
    error = error_of(in, ok);
    return error.empty() ? std::move(owner) : nullptr;
  }
  static void decode(Decoder& input, Value& value) { decode_reduction_input(input, value); }
  static void encode(const Value& value, std::string& output) {
    for (const T& result : value.get<std::deque<T>>()) penstock::encode(result, output);
  }

  static void call(const void* bound, Value& value) {
    const auto& constants = *static_cast<const Constants*>(bound);
    const ReductionInput input = value.get<ReductionInput>();
    [&]<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      [[maybe_unused]] const std::tuple<std::shared_ptr<const Extra>...> extra{
          std::get<kIndex>(constants.extra).get()...};
      value.emplace<std::deque<T>>(
          reduce(constants, input, without_handle<F, kIndex + 1>(*std::get<kIndex>(extra))...));
    }(std::index_sequence_for<Extra...>());
  }

 private:
  template <class... Arguments>
  static std::deque<T> reduce(const Constants& constants, const ReductionInput& input, Arguments&... extra) {
    const F& function = constants.function.get();
    const Combine& combine = constants.combine.get();
    const auto neutral = kNeedsNeutral ? constants.neutral.get() : nullptr;
    const std::stop_token stop = this_task::stop_token();
    Decoder in(input.elements, input.owner);
    Cursor cursor(in);
    const auto next_term = [&]() -> Term {
      if (stop.stop_requested()) throw_stopped();
      using Passed = std::conditional_t<Call::prefers_move(), Element&&, const Element&>;
      return detail::invoke(function, static_cast<Passed>(cursor.next()), extra...);
    };
    const auto begin_leaf = [&]() -> T {
      if constexpr (kNeedsNeutral) {
        return *neutral;
      } else {
        return next_term();
      }
    };
    std::deque<T> subtrees;
    for (Positions left = input.positions; left.count > 0;) {
      std::uint64_t position = left.first;
      const std::uint64_t end = position + left.take_subtree();
      SubtreeResults<T, Combine> results(combine);
      while (position < end) {
        const std::uint64_t length = std::min(leaf_length(position), end - position);
        T leaf = begin_leaf();
        for (std::uint64_t i = kNeedsNeutral ? 0 : 1; i < length; ++i) {
          std::conditional_t<Combines<Combine, T, Term>, Term, T> term = next_term();
          combine_into(combine, leaf, term);
        }
        results.add(std::move(leaf), length);
        position += length;
      }
      subtrees.push_back(results.total());
    }
    if (!in.has_read_all()) throw_bad_elements(in);
    return subtrees;
  }
};

}  // namespace penstock::detail
