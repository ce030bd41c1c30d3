// Functions that run on workers: the kinds that map(), starmap(), accumulate() and submit() accept.
//
// - A plain function, or a pointer to a member function.
// - A lambda that captures numbers, enums and structs of these, by value. It may be generic.
// - A struct with a const operator(). Its members may also be strings, containers and other types of codec.hpp.
//
// A function must not contain pointers or references, because they mean nothing in another process. Pass strings and
// containers that a lambda needs as extra arguments: map(function, extra...). They are sent once for each node, not
// with each element. Pass an object of a class with constructors in the same way, or wrap a lambda that captures it in
// trusted(), if it has no pointers.
//
// A worker has copies of the arguments, so a function must return its result instead of writing to a reference. Pass a
// polymorphic object as a std::shared_ptr to its base: see codec.hpp.
//
// Client and workers must be the same build. To call functions that your program does not contain, see named_task.hpp.
//
// Errors: a function that cannot be sent does not compile. A program that was linked without a build-id throws an
// exception: link with -Wl,--build-id.
//
// Thread safety: the threads of a worker process share one function object, and call it through a const reference.
// The function must return its result, not an awaitable.
//
// Example:
//
//   source.scatter().map([factor](double x) { return factor * x; }).gather().sink(print);
#pragma once

#include <memory>
#include <ranges>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "penstock/codec.hpp"
#include "penstock/detail/calls/encoded_key.hpp"
#include "penstock/detail/calls/with_extra.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/tasks/accumulate_batch.hpp"
#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/detail/tasks/registration.hpp"
#include "penstock/detail/tasks/shared_values.hpp"
#include "penstock/detail/tasks/stage.hpp"
#include "penstock/detail/tasks/stage_spec.hpp"
#include "penstock/detail/tasks/submitted_call.hpp"
#include "penstock/detail/tasks/value.hpp"
#include "penstock/detail/tasks/view_arguments.hpp"
#include "penstock/detail/tasks/worker_object.hpp"

namespace penstock::detail {

// The error of a decoder whose last read returned `ok`, or an empty text.
PENSTOCK_EXPORT std::string error_of(const Decoder& in, bool ok);

// Takes the ownership of an object. It compiles much faster than std::make_shared() for each type.
PENSTOCK_EXPORT std::shared_ptr<const void> share_object(const void* object, void (*destroy)(const void*));

// Lets `value` hold the object into which a T is decoded.
template <class T>
T& emplace_blank(Value& value) {
  if constexpr (HasDefault<T>) {
    return value.emplace<T>();
  } else {
    return value.emplace<T>(detail::blank<T>());
  }
}

// The function and the extra arguments of a stage, which are sent with it.
template <class F, class... Extra>
struct [[gnu::visibility("hidden")]] Bound {
  static_assert((explain_abstract<Extra>() && ...));
  Kept<F> function;
  std::tuple<Extra...> extra = blank<std::tuple<Extra...>>();

  static std::string constants(const F& given, const Extra&... values) {
    std::string out;
    FunctionCodec<F>::encode(given, out);
    detail::encode_together(out, values...);
    return out;
  }

  static std::shared_ptr<const void> from(std::string_view constants, std::string& error) {
    auto* const bound = new Bound();
    auto owner = share_object(bound, [](const void* same) { delete static_cast<const Bound*>(same); });
    Decoder in(constants);
    const bool ok = FunctionCodec<F>::decode(in, bound->function) &&
                    detail::apply([&](auto&... values) { return (in.read(values) && ...); }, bound->extra);
    error = error_of(in, ok);
    return error.empty() ? std::move(owner) : nullptr;
  }

  template <class Call, class T>
  auto apply(T& value) const {
    return detail::apply([&](const Extra&... values) { return Call::call(function.get(), value, values...); }, extra);
  }

  void prepare_extra() const {
    detail::apply([](const Extra&... values) { (prepare(values), ...); }, extra);
  }
};

template <class F, class... Args>
std::string task_signature(const std::string& result) {
  Signature out;
  out.text(FunctionCodec<F>::signature()).text("(");
  (out.add<Args>().text(","), ...);
  return out.text(")->").text(result).str();
}

// The common part of tasks that have one argument, one result and one function.
template <class Self, class F, class ArgumentType, class ResultType>
struct [[gnu::visibility("hidden")]] TaskType : Registered<Self> {
  using Argument = ArgumentType;
  using Result = ResultType;
  static_assert(!AwaitableResult<Result>, "a function that runs on a worker must be blocking; return a value");

  static std::string function(std::string_view constants) { return FunctionCodec<F>::name(constants); }
  static void decode(Decoder& input, Value& value) { input.read(emplace_blank<Argument>(value)); }
  static void encode(const Value& value, std::string& output) { penstock::encode(value.get<Result>(), output); }
};

// Calls f(value, extra...).
template <class F, class T, class... Extra>
struct [[gnu::visibility("hidden")]] MapTask
    : TaskType<MapTask<F, T, Extra...>, F, T, typename ElementCall<F, T, Extra...>::Result> {
  using Call = ElementCall<F, T, Extra...>;
  using Result = typename Call::Result;
  static_assert((explain_abstract<Extra>() && ...));

  static std::string constants(const F& function, const Extra&... extra) {
    return Bound<F, Extra...>::constants(function, extra...);
  }
  static std::string signature() { return task_signature<F, T, Extra...>(signature_of<Result>()); }
  static auto bind(std::string_view constants, std::string& error) {
    return Bound<F, Extra...>::from(constants, error);
  }
  static void prepare(const void* bound)
    requires(kIsHandle<Extra> || ...)
  {
    static_cast<const Bound<F, Extra...>*>(bound)->prepare_extra();
  }
  static void call(const void* bound, Value& value) {
    const auto& self = *static_cast<const Bound<F, Extra...>*>(bound);
    Result result = self.template apply<Call>(value.template get<T>());
    value.template emplace<Result>(std::move(result));
  }

  // A view of the encoded element, if the function takes one. Otherwise T.
  using First = typename FirstArgumentFor<F, T, Extra...>::Type;
  static void decode(Decoder& input, Value& value) { read_argument(input, emplace_blank<First>(value)); }
  static void call_first(const void* bound, Value& value)
    requires(!std::is_same_v<First, T>)
  {
    const auto& self = *static_cast<const Bound<F, Extra...>*>(bound);
    Result result = self.template apply<ElementCall<F, First, Extra...>>(value.template get<First>());
    value.template emplace<Result>(std::move(result));
  }
};

// Calls f(get<0>(value), get<1>(value), ..., extra...) for tuples, pairs and arrays.
template <class F, class T, class... Extra>
struct [[gnu::visibility("hidden")]] StarmapTask
    : TaskType<StarmapTask<F, T, Extra...>, F, T, typename StarmapCall<F, T, Extra...>::Result> {
  using Call = StarmapCall<F, T, Extra...>;
  using Result = typename Call::Result;

  static std::string constants(const F& function, const Extra&... extra) {
    return Bound<F, Extra...>::constants(function, extra...);
  }
  static std::string signature() { return task_signature<F, T, Extra...>(signature_of<Result>()); }
  static auto bind(std::string_view constants, std::string& error) {
    return Bound<F, Extra...>::from(constants, error);
  }
  static void prepare(const void* bound)
    requires(kIsHandle<Extra> || ...)
  {
    static_cast<const Bound<F, Extra...>*>(bound)->prepare_extra();
  }
  static void call(const void* bound, Value& value) {
    const auto& self = *static_cast<const Bound<F, Extra...>*>(bound);
    Result result = self.template apply<Call>(value.template get<T>());
    value.template emplace<Result>(std::move(result));
  }
};

// Visits the extra arguments that a function was combined with, if there are handles among them.
template <class F>
inline constexpr bool kHasHandles = false;
template <class F, class... Extra>
inline constexpr bool kHasHandles<WithExtra<F, Extra...>> = (kIsHandle<Extra> || ...);
template <class F, class Visit>
void visit_handles(const F& function, Visit visit) {
  if constexpr (kHasHandles<F>) {
    detail::apply([&](const auto&... extra) { (visit(extra), ...); }, std::get<1>(function.made_of));
  }
}
template <class F>
void prepare_handles(const void* bound) {
  visit_handles(static_cast<const Bound<F>*>(bound)->function.get(), [](const auto& extra) { prepare(extra); });
}

// Keeps the value if f(value) is kPasses. Otherwise leaves an empty Value, and the following stages do not run.
template <class F, class T, bool kPasses>
struct [[gnu::visibility("hidden")]] FilterTask : TaskType<FilterTask<F, T, kPasses>, F, T, T> {
  using Call = PlainCall<F, T>;

  static std::string constants(const F& function) { return Bound<F>::constants(function); }
  static std::string signature() { return task_signature<F, T>(kPasses ? "filter" : "remove"); }
  static auto bind(std::string_view constants, std::string& error) { return Bound<F>::from(constants, error); }
  static void prepare(const void* bound)
    requires kHasHandles<F>
  {
    prepare_handles<F>(bound);
  }
  static void call(const void* bound, Value& value) {
    const F& function = static_cast<const Bound<F>*>(bound)->function.get();
    if (static_cast<bool>(Call::call(function, value.get<T>())) != kPasses) value.reset();
  }
};

// The encoded items of a range.
struct FlattenOutput {
  std::vector<std::string> items;
};

template <class T>
struct [[gnu::visibility("hidden")]] FlattenTask : Registered<FlattenTask<T>> {
  using Argument = T;
  using Result = FlattenOutput;
  static std::string function(std::string_view) { return "flatten"; }
  static std::string signature() { return "flatten" + signature_of<T>(); }
  static std::shared_ptr<const void> bind(std::string_view, std::string&) { return nullptr; }
  static void decode(Decoder& input, Value& value) { input.read(emplace_blank<T>(value)); }
  static void call(const void*, Value& value) {
    FlattenOutput output;
    for (const auto& item : value.get<T>()) {
      penstock::encode(static_cast<const std::ranges::range_value_t<T>&>(item), output.items.emplace_back());
    }
    value.emplace<FlattenOutput>(std::move(output));
  }
  static void encode(const Value& value, std::string& output) { penstock::encode(value.get<FlattenOutput>(), output); }
};

// A value and its key, both encoded. Equal keys have equal bytes.
struct KeyedOutput {
  std::string key;
  std::string value;
};

template <class F, class T>
struct [[gnu::visibility("hidden")]] KeyTask : TaskType<KeyTask<F, T>, F, T, KeyedOutput> {
  using Call = PlainCall<F, T>;
  using Key = Owning<typename Call::Result>;

  static std::string constants(const F& function) { return Bound<F>::constants(function); }
  static std::string signature() { return task_signature<F, T>("key" + signature_of<Key>()); }
  static auto bind(std::string_view constants, std::string& error) { return Bound<F>::from(constants, error); }
  static void call(const void* bound, Value& value) {
    const F& function = static_cast<const Bound<F>*>(bound)->function.get();
    KeyedOutput output;
    if constexpr (Call::kOk) {
      const Key& key = detail::owning_result(function, std::as_const(value.get<T>()));
      if constexpr (insight_into<Key>() == Insight::kParts && (Hashable<Key> || Ordered<Key>)) checked_key(key);
      output.key = detail::encoded_key(key);
    }
    penstock::encode(value.get<T>(), output.value);
    value.emplace<KeyedOutput>(std::move(output));
  }
};

template <class F>
concept PointerToCode = FunctionPointer<F> || std::is_member_function_pointer_v<F>;

// The input of a CallTask. A function pointer is in the constants instead, so that the plan has a name.
template <class F, class... Args>
struct [[gnu::visibility("hidden")]] CallInput {
  using Arguments = typename ArgumentsFor<F, Args...>::Type;
  Kept<F> function;
  Arguments args = blank<Arguments>();
};

// The constants of a call with per_worker() among its arguments. They repeat these arguments, so that the plan keeps the
// objects between its tasks.
template <class F, class... Args>
struct [[gnu::visibility("hidden")]] BoundObjects {
  Bound<F> bound;
  Uses objects;

  static std::shared_ptr<const void> from(std::string_view constants, std::string& error) {
    const auto all = std::make_shared<BoundObjects>();
    Decoder in(constants);
    bool ok = true;
    if constexpr (PointerToCode<F>) ok = FunctionCodec<F>::decode(in, all->bound.function);
    error = error_of(in, ok && (all->template read<Args>(in) && ...));
    return {all, &all->bound};
  }

  template <class Argument>
  bool read(Decoder& in) {
    if constexpr (kIsWorkerObject<Argument>) {
      Argument handle;
      if (!in.read(handle)) return false;
      objects.push_back(handle.uses());
    }
    return true;
  }
};

// Calls f(args...) once. Captures are sent with the arguments, so that lambdas which differ only in their captures
// share one plan.
template <class F, class... Args>
struct [[gnu::visibility("hidden")]] CallTask
    : TaskType<CallTask<F, Args...>, F, CallInput<F, Args...>, typename SubmittedCall<F, Args...>::Result> {
  using Call = SubmittedCall<F, Args...>;
  using Result = typename Call::Result;
  using Input = CallInput<F, Args...>;
  static_assert((explain_abstract<Args>() && ...));
  static constexpr bool kPointer = PointerToCode<F>;

  static std::string constants(const F& function) { return kPointer ? Bound<F>::constants(function) : std::string(); }
  static std::string prefix(const F& function) {
    std::string out;
    if constexpr (!kPointer) FunctionCodec<F>::encode(function, out);
    return out;
  }
  static std::string input(const F& function, const Args&... args) {
    std::string out = prefix(function);
    detail::encode_together(out, args...);
    return out;
  }
  static std::string signature() { return task_signature<F, Args...>(signature_of<Result>()); }

  static std::shared_ptr<const void> bind(std::string_view constants, std::string& error) {
    if constexpr ((kIsWorkerObject<Args> || ...)) return BoundObjects<F, Args...>::from(constants, error);
    if constexpr (kPointer) return Bound<F>::from(constants, error);
    if (!constants.empty()) error = "a call has no constants";
    return nullptr;
  }
  static void decode(Decoder& in, Value& value) {
    Input& input = value.emplace<Input>();
    if constexpr (!kPointer) {
      if (!FunctionCodec<F>::decode(in, input.function)) return;
    }
    detail::apply([&](auto&... arg) { (void)(read_argument(in, arg) && ...); }, input.args);
  }
  static void call(const void* bound, Value& value) {
    auto& input = value.get<Input>();
    const F* function = nullptr;
    if constexpr (kPointer) {
      function = &static_cast<const Bound<F>*>(bound)->function.get();
    } else {
      function = &input.function.get();
    }
    Result result = detail::apply(
        [&](auto&... args) {
          (prepare(std::as_const(args)), ...);
          return SubmittedCall<F, std::remove_cvref_t<decltype(args)>...>::call(*function, args...);
        },
        input.args);
    value.emplace<Result>(std::move(result));
  }
};

// Calls f(state, value) for a batch of elements, in order. See accumulate_batch.hpp.
template <class F, class S, class T, bool kReturnsState, bool kWithState>
struct [[gnu::visibility("hidden")]] AccumulateTask
    : TaskType<AccumulateTask<F, S, T, kReturnsState, kWithState>, F, AccumulateInput<T>, AccumulateOutput> {
  using Batch = AccumulateBatch<F, S, T, kReturnsState, kWithState>;
  using Result = AccumulateOutput;
  using Out = typename Batch::Out;
  static_assert(!AwaitableResult<typename Batch::Raw>,
                "a function that runs on a worker must be blocking; return a value");

  static std::string constants(const F& function) { return Bound<F>::constants(function); }
  static std::string signature() { return task_signature<F, S, T>(signature_of<Out>()); }
  static auto bind(std::string_view constants, std::string& error) { return Bound<F>::from(constants, error); }
  static void prepare(const void* bound)
    requires kHasHandles<F>
  {
    prepare_handles<F>(bound);
  }
  static void call(const void* bound, Value& value) {
    const F& function = static_cast<const Bound<F>*>(bound)->function.get();
    AccumulateOutput output = Batch::run(function, value.get<AccumulateInput<T>>());
    value.emplace<AccumulateOutput>(std::move(output));
  }
};

// The signature of a function of which only the types are known.
template <class R, class... Args>
std::string signature_of_call() {
  Signature out;
  out.text("(");
  (out.add<Args>().text(","), ...);
  return out.text(")->").text(signature_of<ValueOf<R>>()).str();
}

// ---- for the client -----------------------------------------------------------------------------

template <class... Extra>
Uses uses_of(const Extra&... extra) {
  Uses uses;
  (add_uses(extra, uses), ...);
  return uses;
}

template <class F>
Uses uses_of_function(const F& function) {
  Uses uses;
  visit_handles(function, [&](const auto& extra) { add_uses(extra, uses); });
  return uses;
}

template <class F, class T, class... Extra>
using map_result_t = typename MapTask<PlainFunction<F>, T, Stored<Extra>...>::Result;
template <class F, class T, class... Extra>
using starmap_result_t = typename StarmapTask<PlainFunction<F>, T, Stored<Extra>...>::Result;
template <class F, class... Args>
using call_result_t = typename CallTask<PlainFunction<F>, Stored<Args>...>::Result;
template <class F, class S, class T, bool kReturnsState, bool kWithState = false>
using accumulate_result_t = typename AccumulateTask<std::decay_t<F>, S, T, kReturnsState, kWithState>::Out;
template <class F, class T>
using key_result_t = typename KeyTask<std::decay_t<F>, T>::Key;

// These functions throw std::runtime_error if `function` is a pointer to a function in a module without a build-id.
template <class T, class F, class... Extra>
StageSpec map_stage(const F& function, const Extra&... extra) {
  using Task = MapTask<std::decay_t<F>, T, Stored<Extra>...>;
  (void)sizeof(Anchor<&Task::registered>);
  return {&Task::entry, Task::constants(function, extra...), uses_of(extra...), nullptr, Task::Call::prefers_move()};
}

template <class T, class F, class... Extra>
StageSpec starmap_stage(const F& function, const Extra&... extra) {
  using Task = StarmapTask<std::decay_t<F>, T, Stored<Extra>...>;
  (void)sizeof(Anchor<&Task::registered>);
  return {&Task::entry, Task::constants(function, extra...), uses_of(extra...)};
}

template <class T, class F, class... Extra>
StageSpec map_stage(const Saved<F>& saved, const Extra&... extra) {
  return saved_as(map_stage<T>(saved.function, extra...), saved.as);
}

template <class T, class F, class... Extra>
StageSpec starmap_stage(const Saved<F>& saved, const Extra&... extra) {
  return saved_as(starmap_stage<T>(saved.function, extra...), saved.as);
}

template <class S, class T, bool kReturnsState, bool kWithState = false, class F>
StageSpec accumulate_stage(const F& function) {
  using Task = AccumulateTask<std::decay_t<F>, S, T, kReturnsState, kWithState>;
  (void)sizeof(Anchor<&Task::registered>);
  return {&Task::entry, Task::constants(function), uses_of_function(function)};
}

template <class T, bool kPasses, class F>
StageSpec filter_stage(const F& function) {
  using Task = FilterTask<std::decay_t<F>, T, kPasses>;
  (void)sizeof(Anchor<&Task::registered>);
  return {&Task::entry, Task::constants(function), uses_of_function(function)};
}

template <class T>
StageSpec flatten_stage() {
  (void)sizeof(Anchor<&FlattenTask<T>::registered>);
  return {&FlattenTask<T>::entry, ""};
}

template <class T, class F>
StageSpec key_stage(const F& function) {
  using Task = KeyTask<std::decay_t<F>, T>;
  (void)sizeof(Anchor<&Task::registered>);
  return {&Task::entry, Task::constants(function)};
}

template <class F, class... Args>
CallSpec call_input(const F& function, const Args&... args) {
  using Task = CallTask<std::decay_t<F>, Stored<Args>...>;
  (void)sizeof(Anchor<&Task::registered>);
  return {&Task::entry, Task::constants(function), Task::input(function, args...)};
}

// The same without the arguments. Their encodings must be appended to `input`.
template <class F, class... Args>
CallSpec call_of(const F& function) {
  if constexpr (kIs<F, Saved>) {
    return saved_as(call_of<PlainFunction<F>, Args...>(function.function), function.as);
  } else {
    using Task = CallTask<std::decay_t<F>, Args...>;
    (void)sizeof(Anchor<&Task::registered>);
    return {&Task::entry, Task::constants(function), Task::prefix(function)};
  }
}

}  // namespace penstock::detail
