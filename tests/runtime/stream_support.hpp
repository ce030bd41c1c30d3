// Shared by the tests of streams: virtual time and gates for coroutines, and deadlines for real threads.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>

#include <array>
#include <asio/awaitable.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/post.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#include <deque>
#include <functional>
#include <future>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "penstock/runtime.hpp"
#include "penstock/virtual_loop.hpp"
#include "tests/support/deadline.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::testing {

using namespace std::chrono_literals;  // NOLINT: for tests
using penstock::kDeadline;
using penstock::matchers::ElementsAre;
using ::testing::IsEmpty;

// Waits for another thread. Returns false after the deadline.
template <class T>
bool arrives(const std::future<T>& future) {
  return future.wait_for(kDeadline) == std::future_status::ready;
}

// Waits until no other owner of the token is left. Returns false after the deadline. After stop() was called on another
// thread, this shows when the graph and its sinks are gone.
inline bool is_let_go(const std::shared_ptr<int>& token) {
  const auto deadline = std::chrono::steady_clock::now() + kDeadline;
  while (token.use_count() > 1) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::yield();
  }
  return true;
}

// Calls `call` in a thread with a stack of 2 MiB. Functions that use use_stack() fill it after a few calls, because
// sanitizers cannot handle very deep recursion.
inline void on_small_stack(std::function<void()> call) {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, 2 << 20);
  pthread_t thread{};
  const auto run = [](void* function) -> void* {
    (*static_cast<std::function<void()>*>(function))();
    return nullptr;
  };
  ASSERT_EQ(pthread_create(&thread, &attributes, run, &call), 0);
  pthread_join(thread, nullptr);
  pthread_attr_destroy(&attributes);
}

template <class Call>
void use_stack(Call call) {
  std::array<volatile char, 16'384> used;
  used.front() = 0;
  used.back() = 0;
  call();
}

inline std::string what(const std::exception_ptr& error) { return error ? Failure{error, ""}.text() : ""; }

// Waits for `duration` in the time of the loop. Call it on the loop's thread.
inline asio::awaitable<void> pass_time(LoopRef loop, Duration duration) {
  auto initiate = [loop = loop.get(), duration](auto handler) {
    loop->call_at(loop->now() + duration, [handler = std::move(handler)]() mutable { std::move(handler)(); });
  };
  co_await asio::async_initiate<const asio::use_awaitable_t<>, void()>(std::move(initiate), asio::use_awaitable);
}

// Blocks coroutines until the test releases them, one at a time and in order. Not thread-safe.
class Gate {
 public:
  asio::awaitable<void> pass() {
    auto initiate = [this](auto handler) {
      waiting_.push_back([handler = std::move(handler)]() mutable {
        auto executor = asio::get_associated_executor(handler);
        asio::post(executor, std::move(handler));
      });
    };
    co_await asio::async_initiate<const asio::use_awaitable_t<>, void()>(std::move(initiate), asio::use_awaitable);
  }

  std::size_t waiting() const { return waiting_.size(); }

  void open_for_one() {
    auto go_on = std::move(waiting_.front());
    waiting_.pop_front();
    go_on();
  }

 private:
  std::deque<absl::AnyInvocable<void()>> waiting_;
};

// A completion token that stores the result of an asynchronous call.
class Outcome {
 public:
  auto token() {
    return [this](std::exception_ptr error) {
      done_ = true;
      error_ = std::move(error);
    };
  }
  bool done() const { return done_; }
  std::string error() const { return what(error_); }

 private:
  bool done_ = false;
  std::exception_ptr error_;
};

// Creates tokens that record their number when they are released.
class Tokens {
 public:
  Token operator()(int number) {
    return Token([this, number] { released_.push_back(number); });
  }
  const std::vector<int>& released() const { return released_; }

 private:
  std::vector<int> released_;
};

// Throws when it is copied for the nth time, as set in copies_left. It cannot be moved.
struct ThrowsOnCopy {
  explicit ThrowsOnCopy(int number) : value(number) {}
  ThrowsOnCopy(const ThrowsOnCopy& other) : value(other.value) {
    if (copies_left > 0 && --copies_left == 0) throw std::runtime_error("copy failed");
  }
  ThrowsOnCopy& operator=(const ThrowsOnCopy&) = default;

  int value;
  static inline int copies_left = 0;  // the copy that reduces it to 0 throws; 0: no copy throws
};

}  // namespace penstock::testing
