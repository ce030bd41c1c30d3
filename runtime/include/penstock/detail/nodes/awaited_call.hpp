// Calls a user function that returns an awaitable, and retries it as the node's policy says.
#pragma once

#include <any>
#include <exception>
#include <optional>
#include <type_traits>
#include <utility>

#include "penstock/detail/asio.hpp"
#include "penstock/detail/calls/local_call.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/loop/coroutine.hpp"
#include "penstock/detail/owned.hpp"

namespace penstock::detail {

// Hides the type of the function. So the compiler generates a node and its coroutines only once for each T and R.
template <class T, class R>
class AwaitedCall {
 public:
  template <class F>
  explicit AwaitedCall(F function) : function_(new FunctionOf<F>(std::move(function))) {}

  // Awaits the function for `value`, then calls use(result), or use() if there is no result. Returns null, or the error
  // of the last attempt. All arguments must outlive the coroutine.
  template <class Use>
  asio::awaitable<std::exception_ptr> run(NodeBase& node, T& value, Use use) const {
    for (Retried retried;;) {
      std::exception_ptr error;
      try {
        std::optional<T> copy;  // kept for a retry
        if constexpr (kRetriable<T>) {
          if (node.is_careful()) copy.emplace(std::as_const(value));
        }
        T& argument = copy ? *copy : value;
        if constexpr (std::is_void_v<R>) {
          co_await function_->call(argument);
          use();
        } else {
          R result = co_await function_->call(argument);
          use(std::move(result));
        }
      } catch (...) {
        error = std::current_exception();
      }
      const auto pause = error && kRetriable<T> ? node.pause_before_retry(error, retried) : std::nullopt;
      if (!pause) co_return error;
      for (Duration left = *pause, part = {}; (part = node.next_part_of(left)) > Duration::zero(); left -= part)
        co_await wait_for(node.context().domain->shared_loop(), part);
    }
  }

  // The element for NodeBase::give_up(), or nothing if the policy does not need it.
  static std::any element(const NodeBase& node, const T& value) {
    if constexpr (kRetriable<T>) {
      if (node.is_careful()) return std::any(value);
    }
    return {};
  }

 private:
  struct Function {
    virtual ~Function() = default;
    virtual asio::awaitable<R> call(T& value) const = 0;  // may move from the value
  };
  template <class F>
  struct FunctionOf final : Function {
    explicit FunctionOf(F&& given) : function(std::move(given)) {}
    asio::awaitable<R> call(T& value) const override { return call_with(function, std::move(value)); }
    const F function;
  };

  Owned<const Function> function_;
};

}  // namespace penstock::detail
