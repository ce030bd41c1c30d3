// The encoded arguments of a task. Some may be results of other tasks that have not finished yet.
#pragma once

#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/invoke.hpp"
#include "penstock/detail/task_port.hpp"
#include "penstock/future.hpp"
#include "penstock/task.hpp"

namespace penstock::detail {

// The type that the function gets for an argument: a Future<T> becomes a T.
template <class A>
struct ArgumentType {
  using Type = Stored<A>;
};
template <class T>
struct ArgumentType<Future<T>> {
  using Type = T;
};
template <class T>
struct ArgumentType<std::vector<Future<T>>> {
  using Type = std::vector<T>;
};
template <class A>
using ArgumentOf = typename ArgumentType<std::remove_cvref_t<A>>::Type;

class CallArguments {
 public:
  // `first` comes before the arguments.
  explicit CallArguments(std::string first) : bytes_(std::move(first)) {}

  template <class A>
  void add(const A& argument) {
    if constexpr (std::is_same_v<A, Stored<A>>) {
      const LargeRuns::Noting noting(runs_, bytes_);
      add_value(argument);
    } else {
      encode(static_cast<const Stored<A>&>(argument), bytes_);  // a temporary object, so not noted
    }
    if constexpr (kIsHandle<A>) uses_.push_back(argument.uses());
    if constexpr (kIsWorkerObject<A>) objects_.push_back(argument.object_handle());
  }
  // Converts the argument to Arg first. Tasks that are known by name need exactly this type.
  template <class Arg, class A>
  void add_as(const A& argument) {
    if constexpr (std::is_same_v<ArgumentOf<A>, std::remove_cvref_t<Arg>>) {
      add(argument);
    } else {
      static_assert(std::is_same_v<A, Stored<A>> || std::is_constructible_v<Arg, const A&>);
      const std::remove_cvref_t<Arg> converted = static_cast<Arg>(argument);
      add_value(converted);
    }
  }
  template <class T>
  void add(const Future<T>& future) {
    end_piece();
    pieces_.push_back({{}, future.cell_pointer()});
  }

  // Adds a vector of the values of these futures.
  template <class T>
  void add(const std::vector<Future<T>>& futures) {
    encode_length(futures.size(), bytes_);
    for (const Future<T>& future : futures) add(future);
  }

  // Returns the constants of the plan for a call with these arguments.
  std::string constants_of(const CallSpec& call) const;
  // Returns the plan for a call with these arguments.
  PlanPtr plan_of(TaskPort& port, const CallSpec& call, const TaskOptions& options) const;

  struct Piece {
    Payload bytes;
    CellPtr cell;  // if not null, its value is inserted instead of `bytes`
  };
  // Call it while the arguments exist.
  std::vector<Piece> take();
  Encoded take_input();  // the same, as the input of a task
  Few<std::shared_ptr<const void>> take_uses() { return std::move(uses_); }

 private:
  template <class T>
  void add_value(const T& value) {
    if constexpr (kMayShare<T>) {
      const Sharing sharing(bytes_, shared_);
      encode(value, bytes_);
    } else {
      encode(value, bytes_);
    }
  }
  void end_piece();

  std::vector<Piece> pieces_;
  std::string bytes_;  // of the next piece
  LargeRuns runs_;
  Few<std::shared_ptr<const void>> uses_;
  std::vector<std::shared_ptr<ObjectHandle>> objects_;
  SharedObjects shared_{SharedObjects::kFirstOfArguments};
};

// Submits the plan, which runs when all arguments are available. If some of them failed, the cell settles with the first error.
CellPtr submit_with(const PortPtr& port, const PlanPtr& plan, CallArguments arguments, TimePoint deadline);

}  // namespace penstock::detail

namespace penstock {

template <class T>
template <class F, class... Extra>
auto Future<T>::then(const F& function, const Extra&... extra) const {
  const auto port = port_.lock();
  if (!port)
    throw Error(
        "then(): the client of this future is closed: keep a Client handle, or submit the task to another client");
  using Result = detail::call_result_t<F, T, detail::ArgumentOf<Extra>...>;
  const auto call = detail::call_of<F, T, detail::ArgumentOf<Extra>...>(function);
  detail::CallArguments arguments(call.input);
  arguments.add(*this);
  (arguments.add(extra), ...);
  const auto plan = arguments.plan_of(*port, call, detail::options_of(options_));
  return Future<Result>::submitted(
      detail::submit_with(port, plan, std::move(arguments), detail::deadline_of(detail::options_of(options_))), port_,
      options_);
}

}  // namespace penstock
