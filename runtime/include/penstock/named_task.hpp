// remote<Signature>(name): calls a task by its name, in programs that do not contain its function.
//
// The function is in a library that workers load with --load. PENSTOCK_TASK(function) gives it its name there.
//
// Give each task a unique name. If two tasks have the same name, the worker uses the one that was loaded first.
//
// Parameters:
// - Signature: the types of the result and the parameters, without const and references: double(Trade, int).
// - name: the name of the task, 1 to 200 bytes.
//
// Errors: remote() throws Error for an empty or a longer name. A call goes only to workers whose task has the same types.
// If there is none for 10 s (penstock-scheduler --code-timeout), it fails with BadArguments, which shows both signatures.
//
// Thread safety: remote() may be called from any thread. The function runs on a thread of a worker, and several threads
// may call it at the same time.
//
// Example:
//
//   double vwap(const Trade& trade) { return trade.value / trade.size; }
//   PENSTOCK_TASK(vwap)                                      // in libmarket.so, which workers get with --load
//
//   auto vwap = penstock::remote<double(Trade)>("vwap");     // in any program; needs neither definition nor library
//   trades.scatter().map(vwap).gather().sink(print);
//   client.submit(vwap, trade);
#pragma once

#include <string>
#include <type_traits>
#include <utility>

#include "penstock/task.hpp"

namespace penstock {

// A task that a program calls by its name. Created by remote(). Pass it to map() or submit() like a function.
template <class Signature>
class RemoteTask;

template <class R, class... Args>
class RemoteTask<R(Args...)> {
 public:
  using Result = detail::ValueOf<R>;

  explicit RemoteTask(std::string name) : name_(std::move(name)) {}
  // The name of the task.
  const std::string& name() const { return name_; }

  // ---- for the library ----
  // For a call with all arguments, or for a map of one argument.
  detail::Stage stage(detail::NamedForm form) const {
    return {detail::module_of_name(name_),
            static_cast<std::uint64_t>(form),
            "task " + name_,
            name_,
            detail::signature_of_call<R, Args...>(),
            ""};
  }

 private:
  std::string name_;
};

// Whether F is a RemoteTask.
template <class F>
inline constexpr bool kIsRemoteTask = false;
template <class Signature>
inline constexpr bool kIsRemoteTask<RemoteTask<Signature>> = true;

// Returns the task with this name, for map() and submit(). Signature is like double(Trade, int). Throws Error if the
// name is empty or longer than 200 bytes.
template <class Signature>
RemoteTask<Signature> remote(std::string name) {
  detail::check_task_name(name);
  return RemoteTask<Signature>(std::move(name));
}

namespace detail {

// Makes a type of a function.
template <auto kFunction>
struct FunctionObject {
  template <class... A>
    requires std::is_invocable_v<decltype(kFunction), A...>
  decltype(auto) operator()(A&&... arguments) const {
    return kFunction(std::forward<A>(arguments)...);
  }
};

template <auto kFunction, class Type = decltype(kFunction)>
struct NamedFunction;
template <auto kFunction, class R, class... Args, bool kNoexcept>
struct NamedFunction<kFunction, R (*)(Args...) noexcept(kNoexcept)> {
  using F = FunctionObject<kFunction>;
  using Call = CallTask<F, std::remove_cvref_t<Args>...>;

  static NamedEntries entries() {
    (void)sizeof(Anchor<&Call::registered>);
    NamedEntries entries{.call = &Call::entry, .map = nullptr};
    if constexpr (sizeof...(Args) == 1) {
      using Map = MapTask<F, std::remove_cvref_t<Args>...>;
      (void)sizeof(Anchor<&Map::registered>);
      entries.map = &Map::entry;
    }
    return entries;
  }
};

}  // namespace detail
}  // namespace penstock

#define PENSTOCK_TASK_CONCAT_(a, b) a##b
#define PENSTOCK_TASK_VARIABLE_(line) PENSTOCK_TASK_CONCAT_(penstock_named_task_, line)

// Registers a function as a task with this name. Write it once, at namespace scope, in a library that workers load.
// Overloaded functions and templates need a wrapper.
#define PENSTOCK_TASK_AS(name, function)                                            \
  namespace {                                                                       \
  const ::penstock::detail::NamedRegistration PENSTOCK_TASK_VARIABLE_(__COUNTER__)( \
      name, ::penstock::detail::NamedFunction<&function>::entries());               \
  }
// Registers a function as a task that has the function's name.
#define PENSTOCK_TASK(function) PENSTOCK_TASK_AS(#function, function)
