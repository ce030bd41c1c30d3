// No user function runs after the last handle of its graph is gone.
#include <array>
#include <future>
#include <latch>
#include <optional>

#include "tests/runtime/slow_call.hpp"
#include "tests/runtime/stream_support.hpp"
#include "tests/support/logged_problems.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::HasSubstr;

TEST(GraphEnd, TheLastHandleWaitsForARunningSink) {
  SlowCall call;
  std::optional<Stream<int>> in(std::in_place, LoopThread());
  in->delay(1ms).sink([&](int /*element*/) { call.run(); });
  in->emit(1);
  ASSERT_TRUE(call.begins());
  call.expect_awaited_by([&] { in.reset(); });
}

TEST(GraphEnd, AnAssignmentToTheLastHandleWaitsForTheErrorHandler) {
  SlowCall call;
  Stream<int> in{LoopThread()};
  in.delay(1ms).sink([](int /*element*/) { throw Error("refused"); });
  in.set_error_handler([&](const std::exception_ptr& /*error*/) { call.run(); });
  in.emit(1);
  ASSERT_TRUE(call.begins());
  call.expect_awaited_by([&] { in = Stream<int>(); });
}

TEST(GraphEnd, TheLastHandleOfJoinedGraphsWaitsForAHandlerOnAnyThread) {
  SlowCall call;
  std::optional<Stream<int>> left(std::in_place);
  const detail::Shared<detail::Graph> graph = left->outlet().node().graph();
  left->set_error_handler([&](const std::exception_ptr& /*error*/) { call.run(); });
  const auto reported = std::async(std::launch::async, [&] { graph->report(std::make_exception_ptr(Error("late"))); });
  ASSERT_TRUE(call.begins());
  std::optional<Stream<int>> right(Stream<int>().union_with(Stream<int>()));
  right->connect(*left);
  left.reset();
  call.expect_awaited_by([&] { right.reset(); });
}

TEST(GraphEnd, ALaterErrorIsLoggedInsteadOfHandled) {
  const LoggedProblems log;
  const auto calls = std::make_shared<int>(0);
  detail::Shared<detail::Graph> graph;
  {
    const Stream<int> in;
    in.set_error_handler([calls](const std::exception_ptr& /*error*/) { ++*calls; });
    graph = in.outlet().node().graph();
  }
  EXPECT_EQ(calls.use_count(), 1);
  graph->report(std::make_exception_ptr(Error("late")));
  EXPECT_EQ(*calls, 0);
  EXPECT_THAT(log.text, HasSubstr("late"));
}

// The loop is usually still in the callback that has woken this thread.
TEST(GraphEnd, AllFunctionsAreGoneWithTheHandleAfterAnyKindOfWork) {
  const LoopThread thread;
  const auto token = std::make_shared<int>(0);
  const auto sink = [&] { return [token](int /*element*/) {}; };
  const auto awaitable = [](int element) -> asio::awaitable<int> { co_return element; };
  const std::vector<std::function<void()>> programs{
      [&] {
        const auto in = from_queue(std::make_shared<Queue<int>>(1), {.loop = thread});
        in.sink(sink());
        in.start();
        in.stop();
        in.drain();
      },
      [&] {
        const auto in = from_periodic([] { return 1; }, 1h, {.loop = thread});
        in.sink(sink());
        in.start();
        in.drain();
        in.stop();
        in.drain();
      },
      [&] {
        const auto in = from_iterable(std::vector{1, 2}, {.loop = thread});
        in.sink(sink());
        in.start();
        in.drain();
      },
      [&] {
        const Stream<int> in(thread);
        in.map(awaitable).sink(sink());
        in.emit(1);
      },
      [&] {
        const Stream<int> in(thread);
        in.map_async(awaitable).sink(sink());
        in.async_emit(1, [](const std::exception_ptr& /*error*/) {});
        in.drain();
      }};
  for (std::size_t round = 0; round < 500; ++round) {
    programs[round % programs.size()]();
    ASSERT_EQ(token.use_count(), 1) << round;
  }
}

TEST(GraphEnd, TwoGraphsMayDropTheLastHandlesOfEachOther) {
  const SlowCall long_patience;
  const LoggedProblems log;
  const std::array<LoopThread, 2> threads;
  std::array<std::optional<Stream<int>>, 2> streams;
  std::latch inside(3);
  std::latch dropped(2);
  for (std::size_t i = 0; i < 2; ++i) {
    streams[i].emplace(threads[i]).delay(1ms).sink([&, i](int /*element*/) {
      inside.arrive_and_wait();
      streams[1 - i].reset();
      dropped.count_down();
    });
  }
  // A blocking emit() could wait behind the sink.
  for (const auto& stream : streams) stream->async_emit(1, [](const std::exception_ptr& /*error*/) {});
  inside.arrive_and_wait();
  dropped.wait();
  for (const LoopThread& thread : threads) Stream<int>(thread).emit(0);
  EXPECT_THAT(log.text, ::testing::Not(HasSubstr("has waited")));
}

TEST(GraphEnd, TheLastHandleGivesUpOnAFunctionThatDoesNotReturn) {
  const LoggedProblems log;
  SlowCall call;
  const LoopThread thread;
  detail::patience.for_end = 1ms;
  {
    const Stream<int> in(thread);
    in.delay(1ms).sink([&](int /*element*/) { call.run(); });
    in.emit(1);
    ASSERT_TRUE(call.begins());
  }
  EXPECT_THAT(log.text, HasSubstr("the last handle of a stream has waited"));
  call.release();
  Stream<int>(thread).emit(0);
}

}  // namespace
}  // namespace penstock
