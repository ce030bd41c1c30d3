// Passes values from the connections of a server to the coroutine of its source, which emits them one by one.
#pragma once

#include "runtime/connectors/net/boost_asio.hpp"

#include <asio/awaitable.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/system/system_error.hpp>
#include <cstddef>
#include <deque>
#include <exception>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/graph/graph.hpp"

namespace penstock::net {

// Holds at most one letter of each connection, because a connection waits until its letter is delivered. Use it on the
// loop's thread only.
template <class T>
class Mailbox {
 public:
  // Called immediately after the delivery, with the exception that a node raised for the last value, or null. drain()
  // waits while the connection keeps the Flight.
  using Delivered = absl::AnyInvocable<void(detail::Flight, std::exception_ptr)>;

  struct Letter {
    std::vector<T> values;
    std::vector<std::exception_ptr> errors;  // to report
    Delivered delivered;
  };

  // The number of letters that have not been delivered yet.
  std::size_t waiting() const { return letters_.size() + in_hand_; }

  // Whether a letter counts as delivered when it is in the journal.
  bool is_durable() const { return store_ != nullptr; }

  // ---- for connections ----

  // Adds a letter without waiting. It is dropped if the mailbox is closed.
  void put(Letter letter) {
    if (closed_) return;
    if (store_) {
      ++in_hand_;
      return store_(std::move(letter));
    }
    letters_.push_back(std::move(letter));
    wake_->cancel();
  }

  // Completes when the values have been delivered. If the mailbox is closed before, the coroutine is destroyed instead.
  boost::asio::awaitable<void> deliver(std::vector<T> values, Delivered told) {
    if (closed_) throw boost::system::system_error(boost::asio::error::operation_aborted);
    auto initiate = [this, values = std::move(values), told = std::move(told)](auto handler) mutable {
      put({std::move(values),
           {},
           [handler = std::move(handler), told = std::move(told)](detail::Flight busy,
                                                                  std::exception_ptr failure) mutable {
             told(std::move(busy), std::move(failure));
             auto executor = boost::asio::get_associated_executor(handler);
             boost::asio::post(executor, std::move(handler));
           }});
    };
    using Token = const boost::asio::use_awaitable_t<>;
    return boost::asio::async_initiate<Token, void()>(std::move(initiate), boost::asio::use_awaitable);
  }

  // Reports an error without waiting. For rare errors only, because the number of letters is not limited here.
  void report(std::exception_ptr error) {
    put({{}, {std::move(error)}, [](detail::Flight, const std::exception_ptr&) {}});
  }

  // ---- for the source ----

  // `wake` belongs to the source's coroutine, so that a waiting take() is destroyed with the loop.
  explicit Mailbox(asio::steady_timer& wake) : wake_(&wake) {}
  // For a durable source: `store` gets each letter at once, instead of take(). Call delivered() for it later.
  explicit Mailbox(absl::AnyInvocable<void(Letter)> store) : store_(std::move(store)) {}

  // Returns the next letter. Call delivered() for it afterwards. Returns nothing if none is left after finish().
  asio::awaitable<std::optional<Letter>> take() {
    while (letters_.empty()) {
      if (finished_) co_return std::nullopt;
      std::error_code ignored;
      co_await wake_->async_wait(asio::redirect_error(asio::use_awaitable, ignored));
      const auto state = co_await asio::this_coro::cancellation_state;
      if (state.cancelled() != asio::cancellation_type::none) {
        throw std::system_error(asio::error::operation_aborted);
      }
    }
    Letter letter = std::move(letters_.front());
    letters_.pop_front();
    in_hand_ = 1;
    co_return letter;
  }
  void delivered(Letter letter, detail::Flight busy, std::exception_ptr failure) {
    --in_hand_;
    letter.delivered(std::move(busy), std::move(failure));
  }

  // No further letters will come.
  void finish() {
    finished_ = true;
    wake_->cancel();
  }

  // Drops all letters.
  void close() {
    closed_ = true;
    wake_ = nullptr;
    std::exchange(letters_, {}).clear();
  }

 private:
  asio::steady_timer* wake_ = nullptr;
  absl::AnyInvocable<void(Letter)> store_;
  std::deque<Letter> letters_;
  std::size_t in_hand_ = 0;
  bool finished_ = false;
  bool closed_ = false;
};

}  // namespace penstock::net
