// Streams in a child process made by fork(), which has only one thread.
#include <gmock/gmock.h>

#include <asio/executor_work_guard.hpp>
#include <asio/use_future.hpp>
#include <atomic>
#include <functional>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "penstock/runtime.hpp"
#include "penstock/virtual_loop.hpp"
#include "tests/support/in_child.hpp"

namespace penstock {
namespace {

using ::testing::HasSubstr;

constexpr const char* kRefusal = "any loop that you give it, after fork()";

// Works only if the process has a running loop.
std::string buffered_sum(const LoopRef& loop = {}) {
  Stream<int> source;
  const auto sums =
      source.buffer(4, {.loop = loop}).accumulate([](int sum, int x) { return sum + x; }).sink_to_vector();
  for (int x = 1; x <= 10; ++x) source.emit(x);
  source.drain();
  return std::to_string(sums.values().back());
}

TEST(Fork, RefusesStreamsWhoseLoopRunsInTheParentOnly) {
  Stream<int> source;
  const auto buffered = source.buffer(4);
  buffered.sink([](int) {});
  source.emit(1);
  source.drain();
  const std::vector<std::function<void()>> calls{
      [&] { source.emit(1); },
      [&] { source.close(); },
      [&] { source.drain(); },
      [&] { source.async_emit(1, asio::use_future).get(); },
      [&] { source.async_close(asio::use_future).get(); },
      [&] { source.async_drain(asio::use_future).get(); },
      [&] { buffered.delay(std::chrono::seconds(1)); },
  };
  for (std::size_t i = 0; i < calls.size(); ++i) {
    EXPECT_THAT(in_child([&] {
                  calls[i]();
                  return "nothing";
                }),
                HasSubstr(kRefusal))
        << "call " << i;
  }
  source.emit(2);
  source.drain();
}

TEST(Fork, RefusesToStartASourceWhoseLoopRunsInTheParentOnly) {
  const auto source = from_iterable(std::vector{1, 2, 3});
  source.buffer(4).sink([](int) {});
  EXPECT_THAT(in_child([&] {
                source.start();
                return "nothing";
              }),
              HasSubstr(kRefusal));
}

TEST(Fork, GivesNewStreamsALoopOfTheChild) {
  EXPECT_EQ(buffered_sum(), "55");
  EXPECT_EQ(in_child([] { return buffered_sum(); }), "55");
  EXPECT_EQ(in_child([] { return in_child([] { return buffered_sum(); }); }), "55") << "in a grandchild";
#ifndef __SANITIZE_THREAD__  // It takes the new thread for one of the parent, and ends the process.
  EXPECT_EQ(in_child([] { return buffered_sum(LoopThread()); }), "55");
#endif
}

TEST(Fork, KeepsStreamsWithoutALoop) {
  Stream<int> source;
  const auto out = source.map([](int x) { return 2 * x; }).sink_to_vector();
  const auto emit_and_wait = [&](int x) {
    std::promise<void> emitted;
    source.async_emit(x, [&](std::exception_ptr) { emitted.set_value(); });
    emitted.get_future().wait();
  };
  emit_and_wait(1);
  EXPECT_EQ(in_child([&] {
              emit_and_wait(2);
              source.close();
              return std::to_string(out.values().back());
            }),
            "4");
}

TEST(Fork, KeepsALoopThatTheForkingThreadRuns) {
  asio::io_context io;
  Stream<int> source(io);
  int seen = 0;
  source.buffer(4).sink([&](int x) { seen += x; });
  source.async_emit(1, asio::detached);
  io.run();
  EXPECT_EQ(in_child([&] {
              io.notify_fork(asio::execution_context::fork_child);
              io.restart();
              source.async_emit(2, asio::detached);
              io.run();
              return std::to_string(seen);
            }),
            "3");
}

TEST(Fork, RefusesALoopThatAnotherThreadOfTheParentRuns) {
  asio::io_context io;
  auto work = asio::make_work_guard(io);
  std::thread thread([&] { io.run(); });
  {
    Stream<int> source(io);
    source.sink([](int) {});
    source.emit(1);
    EXPECT_THAT(in_child([&] {
                  source.emit(2);
                  return "nothing";
                }),
                HasSubstr(kRefusal));
  }
  work.reset();
  thread.join();
}

TEST(Fork, LetsTheChildDestroyTheParentsObjects) {
  auto loop = std::make_unique<LoopThread>();
  auto source = std::make_unique<Stream<int>>(*loop);
  auto ticks = std::make_unique<Source<int>>(from_periodic([] { return 1; }, std::chrono::hours(1)));
  source->buffer(4).map([](int) -> int { throw std::runtime_error("no"); }).sink([](int) {});
  ticks->delay(std::chrono::hours(1)).sink([](int) {});
  ticks->start();
  source->emit(1);
  EXPECT_EQ(in_child([&] {
              source.reset();
              ticks.reset();
              loop.reset();
              return "gone";
            }),
            "gone");
  ticks->stop();
  EXPECT_THROW(source->drain(), std::runtime_error);
}

// Other threads take and release the shared locks all the time.
TEST(Fork, NeverLeavesTheChildALockedLock) {
#if defined(__SANITIZE_ADDRESS__) && (defined(__clang__) ? __clang_major__ < 18 : __GNUC__ < 15)
  GTEST_SKIP() << "before LLVM 18, whose sanitizers GCC has from version 15 on, AddressSanitizer itself may leave the "
                  "child a locked allocator";
#endif
  std::atomic<bool> over{false};
  std::vector<std::thread> threads;
  for (int i = 0; i < 2; ++i) {
    threads.emplace_back([&] {
      while (!over) buffered_sum();
    });
  }
  const auto emit_from_loop_to_loop = [](int x) {
    const VirtualLoop one;
    const VirtualLoop two;
    const Stream<int> first(one);
    const Stream<int> second(two);
    second.sink([](int) {});
    first.sink([&](int y) { second.emit(y); });
    first.emit(x);
  };
  threads.emplace_back([&] {
    while (!over) emit_from_loop_to_loop(1);
  });
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(in_child([&] {
                Stream<int> source;
                const auto named = source.map([](int x) { return x; }).named("map");
                const auto out = named.sink_to_vector();
                source.emit(7);
                emit_from_loop_to_loop(1);
                return named.name() + std::to_string(out.values().front());
              }),
              "map7");
  }
  over = true;
  for (auto& thread : threads) thread.join();
}

}  // namespace
}  // namespace penstock
