// Calls the completion handler of an asynchronous operation.
#pragma once

#include <exception>
#include <type_traits>
#include <utility>

#include "penstock/detail/asio.hpp"
#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

// The executor for handlers that have none: that of `loop`, or Asio's system executor if `loop` is null.
asio::any_io_executor completion_executor(Loop* loop);

// Returns a function that posts `handler` to the executor and counts as outstanding work until it is called. This
// overload covers most handlers, because the template takes seconds to compile.
Delivery::Done posted_to(const asio::any_io_executor& executor, Delivery::Done handler);
template <class Executor, class Handler>
Delivery::Done posted_to(const Executor& executor, Handler handler) {
  return [work = asio::prefer(executor, asio::execution::outstanding_work.tracked),
          handler = std::move(handler)](std::exception_ptr error) mutable {
    asio::post(work, [handler = std::move(handler), error = std::move(error)]() mutable {
      std::move(handler)(std::move(error));
    });
  };
}

// A std::system_error with asio::error::operation_aborted.
std::exception_ptr aborted_wait();

// A completion handler that is called once, through one of the functions below. It runs on its associated executor, or
// on completion_executor(loop) if it has none. Asio's cancellation calls it early, and `graph` then gets a later error.
class Completion {
 public:
  template <class Handler>
  Completion(Handler handler, Loop* loop, const Shared<Graph>& graph) {
    auto slot = asio::get_associated_cancellation_slot(handler);
    const auto usual = completion_executor(loop);
    const auto executor = asio::get_associated_executor(handler, usual);
    if constexpr (std::is_same_v<decltype(executor), const asio::any_io_executor>) {
      tell_ = std::move(handler);
      if (loop != nullptr && executor == usual && !slot.is_connected()) {
        loop_ = loop;
      } else {
        tell_ = posted_to(executor, std::move(tell_));
      }
    } else {
      tell_ = posted_to(executor, std::move(handler));
    }
    if (slot.is_connected()) slot.assign(make_cancellable(graph));
  }

  // Call it in a callback of the loop that does nothing afterwards. A handler that belongs to the loop runs
  // immediately.
  void tell_here(std::exception_ptr error) && { std::move(tell_)(std::move(error)); }
  // Call it on the loop's thread. The handler runs after the current callback.
  void tell_later(std::exception_ptr error) &&;
  // Returns a function that any thread may call later. Until then it counts as outstanding work of the handler's
  // executor.
  Delivery::Done until_later() &&;
  // Calls the handler when the graph has drained.
  void tell_when_drained(Graph& graph, Loop* loop) &&;

 private:
  absl::AnyInvocable<void(asio::cancellation_type)> make_cancellable(Shared<Graph> graph);

  Loop* loop_ = nullptr;  // the loop on which tell_ must run; null if tell_ posts to its executor itself
  Delivery::Done tell_;
  const void* key_ = nullptr;  // of a wait that can be cancelled
};

}  // namespace penstock::detail
