// Lets a coroutine of a connection wait until the state of that connection has changed.
#pragma once

#include "runtime/connectors/net/boost_asio.hpp"

#include <boost/asio/async_result.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>

#include "absl/functional/any_invocable.h"

namespace penstock::net {

// Works like a condition variable with at most one waiting coroutine. Use it on the loop's thread only. A cancelled timer
// would do the same, but its handler would pass through the thread of the reactor.
class Wakeup {
 public:
  boost::asio::awaitable<void> wait() {
    const auto store = [this](auto handler) {
      resume_ = [handler = std::move(handler)]() mutable { boost::asio::post(std::move(handler)); };
    };
    return boost::asio::async_initiate<const boost::asio::use_awaitable_t<>, void()>(store, boost::asio::use_awaitable);
  }

  // Lets the waiting coroutine continue in a later callback. It does nothing if none waits.
  void notify() {
    if (resume_) std::exchange(resume_, nullptr)();
  }

 private:
  absl::AnyInvocable<void()> resume_;
};

}  // namespace penstock::net
