#include <gtest/gtest.h>

#include <asio/awaitable.hpp>
#include <asio/bind_executor.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/this_coro.hpp>
#include <asio/thread_pool.hpp>
#include <asio/use_awaitable.hpp>
#include <exception>
#include <memory>
#include <numeric>
#include <stdexcept>
#include <vector>

#include "penstock/detail/loop/coroutine.hpp"
#include "penstock/loop.hpp"
#include "penstock/stream.hpp"

namespace penstock::coroutine_pool_tests {
namespace {

using detail::spawn_in_pool;

// Some of these coroutines wait, and some throw.
asio::awaitable<void> note_start(std::vector<int>* begun, int number) {
  begun->push_back(number);
  if (number % 3 == 0) co_await asio::post(co_await asio::this_coro::executor, asio::use_awaitable);
  if (number % 10 == 0) throw std::runtime_error("failed");
}

// Each coroutine that ends causes two more, so some of them find an idle runner and others need a new one.
struct Chain {
  static constexpr int kLength = 1000;

  void add() {
    if (spawned == kLength) return;
    spawn_in_pool(*loop, note_start(&begun, spawned++), [this](const std::exception_ptr& error) {
      ++(error ? failed : succeeded);
      loop->post([this] {
        add();
        add();
      });
    });
  }

  std::shared_ptr<Loop> loop;
  std::vector<int> begun = {};
  int spawned = 0;
  int succeeded = 0;
  int failed = 0;
};

TEST(CoroutinePool, BeginsCoroutinesInOrderAndLeavesNoWorkBehind) {
  asio::io_context io;
  Chain chain{LoopRef(io).get()};
  chain.loop->post([&chain] { chain.add(); });
  io.run();
  std::vector<int> expected(Chain::kLength);
  std::iota(expected.begin(), expected.end(), 0);
  EXPECT_EQ(chain.begun, expected);
  EXPECT_EQ(chain.failed, 100);
  EXPECT_EQ(chain.succeeded, 900);
}

asio::awaitable<int> waits_only_at_first(int number) {
  if (number == 0) co_await asio::post(co_await asio::this_coro::executor, asio::use_awaitable);
  co_return number;
}

TEST(CoroutinePool, ALongBacklogCompletesInOrderWithoutUsingUpTheStack) {
  asio::io_context io;
  const Stream<int> numbers(io);
  numbers.map(waits_only_at_first).sink([](int /*number*/) {});
  std::vector<int> expected(50'000);
  std::iota(expected.begin(), expected.end(), 0);
  std::vector<int> completed;
  for (const int number : expected)
    numbers.async_emit(number,
                       [&completed, number](const std::exception_ptr& /*error*/) { completed.push_back(number); });
  io.run();
  EXPECT_EQ(completed, expected);
}

asio::awaitable<int> end_on(int number, asio::thread_pool* threads) {
  co_await asio::post(asio::bind_executor(*threads, asio::use_awaitable));
  co_return number;
}

TEST(CoroutinePool, TheResultOfACoroutineThatEndsOnAnotherThreadIsEmittedOnTheLoop) {
  asio::thread_pool threads(1);
  const LoopThread thread;
  const Stream<int> numbers(thread);
  int on_loop = 0;
  numbers.map_async(end_on, 4, &threads).sink([&](int /*number*/) {
    on_loop += thread.loop()->on_loop_thread() ? 1 : 0;
  });
  for (int number = 0; number < 200; ++number) numbers.emit(number);
  numbers.drain();
  EXPECT_EQ(on_loop, 200);
}

TEST(CoroutinePool, ALoopThatEndsAtAnyMomentDestroysAllHandlers) {
  for (int handlers = 0; handlers < 40; ++handlers) {
    const auto captured = std::make_shared<int>();
    std::vector<int> begun;
    std::shared_ptr<Loop> loop;
    {
      asio::io_context io;
      loop = LoopRef(io).get();
      const auto add = [&](int number) {
        spawn_in_pool(*loop, note_start(&begun, number), [captured](const std::exception_ptr& /*error*/) {});
      };
      for (int i = 0; i < handlers; ++i) {
        loop->post([&add, i] { add(i); });
        io.poll_one();
      }
    }
    EXPECT_EQ(captured.use_count(), 1) << handlers;
  }
}

}  // namespace
}  // namespace penstock::coroutine_pool_tests
