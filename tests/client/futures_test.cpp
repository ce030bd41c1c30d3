// Futures as arguments, in the order of completion, and with retries.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <asio/co_spawn.hpp>
#include <asio/use_future.hpp>
#include <atomic>
#include <csignal>
#include <functional>
#include <mutex>
#include <numeric>
#include <penstock/penstock.hpp>
#include <set>
#include <thread>

#include "tests/client/becomes_true.hpp"
#include "tests/client/destroy_sinks.hpp"
#include "tests/client/door.hpp"
#include "tests/support/deadline.hpp"
#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using namespace std::chrono_literals;
using penstock::matchers::ElementsAre;
using testing::HasSubstr;

int add(int a, int b) { return a + b; }
int slow(int milliseconds) {
  std::this_thread::sleep_for(std::chrono::milliseconds(milliseconds));
  return milliseconds;
}

struct Futures : testing::Test {
  const Door door;
  Client client = Client::local({.workers = 2, .threads = 2, .dashboard = false});

  // Returns the futures of 1 and 2. The first task waits at the door.
  std::vector<Future<int>> late_and_early() const {
    return {client.submit(when_open, 1, door.name()), client.submit(add, 1, 1)};
  }
};
// These functions run on threads and share the memory of the test.
struct FuturesHere : testing::Test {
  Client client =
      Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 2, .threads = 2, .dashboard = false});
};

TEST_F(Futures, MayBeArgumentsOfTheNextTask) {
  const auto two = client.submit(add, 1, 1);
  const auto five = client.submit(add, two, 3);
  const auto seven = client.submit(add, five, two);
  EXPECT_EQ(seven.get(), 7);
}

TEST_F(Futures, AnArgumentThatFailedFailsTheTask) {
  const auto bad = client.submit([]() -> int { throw std::runtime_error("no number"); });
  const auto sum = client.submit(add, 1, bad);
  EXPECT_THROW(sum.get(), TaskRaised);
  EXPECT_EQ(sum.status(), FutureStatus::kFailed);
}

TEST_F(Futures, AnEmptyFutureIsNoArgument) {
  EXPECT_THAT([&] { client.submit(add, Future<int>(), 1); },
              testing::ThrowsMessage<Error>(HasSubstr("this Future is empty")));
}

TEST_F(Futures, AnEmptyOneSaysSo) {
  const Future<int> empty;
  for (const auto& call : std::vector<std::function<void()>>{[&] { empty.get(); }, [&] { empty.wait(); },
                                                             [&] { static_cast<void>(empty.status()); },
                                                             [&] { as_completed(std::vector{empty}); }}) {
    EXPECT_THAT(call, testing::ThrowsMessage<Error>(HasSubstr("this Future is empty")));
  }
}

TEST_F(Futures, ATaskThatNeverRanCannotBeRetried) {
  const auto bad = client.submit([]() -> int { throw std::runtime_error("no number"); });
  const auto sum = bad.then([](int x) { return std::to_string(x); });
  EXPECT_THROW(sum.get(), TaskRaised);
  EXPECT_THROW(sum.retry(), Error);
}

TEST_F(FuturesHere, ACancelledTaskDoesNotRunWhenItsArgumentsCome) {
  static std::atomic<int> runs{0};
  runs = 0;
  const Door door;
  const auto late = client.submit(when_open, 1, door.name());
  const auto counted = late.then([](int x) {
    ++runs;
    return x;
  });
  counted.cancel();
  door.open();
  late.wait();
  client.close();
  EXPECT_EQ(runs, 0);
}

TEST_F(Futures, CloseWaitsForTasksThatWaitForTheirArguments) {
  for (int i = 0; i < 50; ++i) {
    auto one = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
    const auto four = one.submit(add, 1, 1).then([](int x) { return x + 1; }).then([](int x) { return x + 1; });
    one.close();
    ASSERT_EQ(four.get(), 4);
  }
}

// Waits until all clients have been destroyed.
bool no_client_is_left() {
  const auto deadline = std::chrono::steady_clock::now() + kDeadline;
  while (std::chrono::steady_clock::now() < deadline) {
    try {
      Client::current();
      std::this_thread::sleep_for(1ms);
    } catch (const Error&) {
      return true;
    }
  }
  return false;
}

TEST(FuturesAlone, DoNotKeepTheirClient) {
  Future<int> sum;
  {
    auto client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
    sum = client.submit(add, client.submit(until_stopped, 1), 1);
  }
  EXPECT_THROW(sum.get(), TaskCancelled);
  EXPECT_TRUE(no_client_is_left());
}

TEST(FuturesAlone, ADestroyedStreamWithRunningTasksDoesNotKeepItsClient) {
  {
    auto client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
    Stream<int> source;
    source.scatter(client)
        .keyed_accumulate([](int x) { return x % 2; },
                          [](int sum, int x) {
                            slow(20);
                            return sum + x;
                          },
                          0)
        .map([](const std::pair<int, int>& sum) { return sum.second; })
        .gather()
        .sink([](int) {});
    for (int x = 0; x < 10; ++x) source.emit(x);
    std::this_thread::sleep_for(30ms);
    destroy_sinks(source);
  }
  EXPECT_TRUE(no_client_is_left());
}

TEST(FuturesAlone, SubmitWaitsForRoomForArgumentsToo) {
  auto client = Client::local(
      {.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false, .client = {.max_bytes = 1'000'000}});
  const auto late = client.submit(slow, 100);
  const auto size = [](int, const std::string& text) { return text.size(); };
  const auto first = client.submit(size, late, std::string(1'000'000, 'x'));
  const auto second = client.submit(size, late, std::string(10, 'x'));
  EXPECT_EQ(late.status(), FutureStatus::kReady) << "submit() did not wait";
  EXPECT_EQ(second.get(), 10u);
  EXPECT_EQ(first.get(), 1'000'000u);
}

TEST_F(FuturesHere, ThenKeepsTheOptions) {
  static std::atomic<int> runs{0};
  runs = 0;
  const auto future = client.with({.retries = 3}).submit(add, 1, 1).then([](int x) {
    if (++runs < 3) throw std::runtime_error("not yet");
    return x;
  });
  EXPECT_EQ(future.get(), 2);
}

TEST_F(Futures, ThenPassesTheValueToTheNextTask) {
  const auto text = client.submit(add, 20, 1).then([](int x, int times) { return x * times; }, 2).then([](int x) {
    return std::to_string(x) + "!";
  });
  EXPECT_EQ(text.get(), "42!");
}

TEST_F(Futures, ATaskThatWaitsForItsArgumentsCanBeCancelled) {
  const auto late = client.submit(when_open, 300, door.name());
  const auto sum = client.submit(add, late, 1);
  sum.cancel();
  EXPECT_THROW(sum.get(), TaskCancelled);
  door.open();
  EXPECT_EQ(late.get(), 300);
}

TEST_F(Futures, CancelsMany) {
  const auto futures = client.map(until_stopped, std::vector<int>(50));
  client.cancel(futures);
  int cancelled = 0;
  for (const auto& future : futures) {
    try {
      future.get();
    } catch (const TaskCancelled&) {
      ++cancelled;
    }
  }
  EXPECT_EQ(cancelled, 50);
}

TEST_F(Futures, ComeInTheOrderOfCompletion) {
  const Door last;
  const Client singly = client.with({.batch = 1});
  const std::vector futures{singly.submit(when_open, 400, last.name()), singly.submit(add, 0, 1),
                            singly.submit(when_open, 200, door.name())};
  std::vector<int> order;
  for (const auto& future : as_completed(futures)) {
    order.push_back(future.get());
    (order.size() == 1 ? door : last).open();
  }
  EXPECT_THAT(order, ElementsAre(1, 200, 400));
}

TEST_F(Futures, ManyComeEachOnce) {
  std::vector<int> numbers(10'000);
  for (int i = 0; i < 10'000; ++i) numbers[i] = i;
  std::set<int> seen;
  for (const auto& future : as_completed(client.map([](int x) { return x; }, numbers))) {
    EXPECT_TRUE(seen.insert(future.get()).second);
  }
  EXPECT_EQ(seen.size(), 10'000u);
}

TEST_F(Futures, AnEmptyListIsCompletedAtOnce) {
  EXPECT_EQ(as_completed(std::vector<Future<int>>()).next(), std::nullopt);
  EXPECT_EQ(wait_first(late_and_early()), 1u);
  door.open();
  EXPECT_THAT([] { wait_first(std::vector<Future<int>>()); },
              testing::ThrowsMessage<Error>(testing::HasSubstr("the vector of futures is empty")));
}

TEST_F(Futures, AreWaitedForWithoutBlockingToo) {
  asio::io_context io;
  const auto one_is_slow = late_and_early();
  auto all = client.map(slow, std::vector{20, 1});
  all.push_back(client.submit([]() -> int { throw std::runtime_error("no number"); }));
  auto done = asio::co_spawn(
      io,
      [&]() -> asio::awaitable<void> {
        const auto first = co_await async_wait_first(one_is_slow);
        EXPECT_EQ(first, 1u);
        co_await async_wait(all);
        for (const auto& future : all) EXPECT_NE(future.status(), FutureStatus::kPending);
        const std::vector<Future<int>> none;
        co_await async_wait(none);
        std::string error;
        try {
          co_await async_wait_first(none);
        } catch (const Error& what) {
          error = what.what();
        }
        EXPECT_THAT(error, HasSubstr("the vector of futures is empty"));
      },
      asio::use_future);
  io.run();
  done.get();
  EXPECT_EQ(one_is_slow.front().status(), FutureStatus::kPending) << "it blocked the loop";
  EXPECT_EQ(async_wait_first(late_and_early(), asio::use_future).get(), 1u);
  door.open();
}

TEST_F(Futures, AreAwaitedInTheOrderOfCompletionInACoroutine) {
  asio::io_context io;
  auto futures = late_and_early();
  auto order = asio::co_spawn(
      io,
      [&]() -> asio::awaitable<std::vector<int>> {
        std::vector<int> values;
        auto completed = as_completed(futures);
        while (auto future = co_await completed.async_next()) {
          values.push_back(future->get());
          door.open();
        }
        co_return values;
      },
      asio::use_future);
  io.run();
  EXPECT_THAT(order.get(), ElementsAre(2, 1));
}

TEST_F(Futures, AreGatheredInACoroutine) {
  asio::io_context io;
  auto futures = client.map([](int x) { return 2 * x; }, std::vector{1, 2, 3});
  auto values = asio::co_spawn(
      io, [&]() -> asio::awaitable<std::vector<int>> { co_return co_await client.async_gather(futures); },
      asio::use_future);
  io.run();
  EXPECT_THAT(values.get(), ElementsAre(2, 4, 6));
}

TEST_F(Futures, GatheringInACoroutineThrowsTheFirstError) {
  asio::io_context io;
  auto futures = client.map(
      [](int x) {
        if (x == 2) throw std::domain_error("two");
        return x;
      },
      std::vector{1, 2, 3});
  auto values = asio::co_spawn(
      io, [&]() -> asio::awaitable<std::vector<int>> { co_return co_await async_gather(futures); }, asio::use_future);
  io.run();
  EXPECT_THROW(values.get(), TaskRaised);
}

TEST_F(FuturesHere, AreWaitedForTogether) {
  static std::atomic<bool> may_end;
  may_end = false;
  const auto futures =
      client.map([](int x) { return x == 1 || becomes_true([] { return may_end.load(); }); }, std::vector{1, 2});
  EXPECT_FALSE(wait_for(futures, 5ms));
  may_end = true;
  wait(futures);
  EXPECT_TRUE(wait_for(futures, 0ms));
}

TEST_F(FuturesHere, RetriesRunATaskAgainAfterPausesThatDouble) {
  static std::atomic<int> runs{0};
  runs = 0;
  const auto start = std::chrono::steady_clock::now();
  const auto future = client.with({.retries = 2, .pause = 20ms}).submit([] {
    if (++runs < 3) throw std::runtime_error("not yet");
    return runs.load();
  });
  EXPECT_EQ(future.get(), 3);
  EXPECT_GE(std::chrono::steady_clock::now() - start, 60ms);
}

TEST_F(Futures, WhenRetriesAreUsedUpTheErrorTellsTheAttempt) {
  const auto future = client.with({.retries = 2}).submit([]() -> int { throw std::runtime_error("never"); });
  try {
    future.get();
    FAIL();
  } catch (const TaskRaised& error) {
    EXPECT_EQ(error.attempt(), 3u);
    EXPECT_EQ(error.text(), "never");
  }
}

TEST_F(Futures, TellTheFunctionWhichAttemptItIs) {
  const auto fails = [](int) -> int { throw std::runtime_error("attempt " + std::to_string(this_task::attempt())); };
  for (const auto& future : client.with({.retries = 2}).map(fails, std::vector{1, 2, 3})) {
    try {
      future.get();
      FAIL();
    } catch (const TaskRaised& error) {
      EXPECT_EQ(error.text(), "attempt 3");
      EXPECT_EQ(error.attempt(), 3u);
    }
  }
}

TEST_F(Futures, OneThatWaitsForItsNextAttemptCanBeCancelled) {
  const auto future = client.with({.retries = 5, .pause = 1h}).submit([]() -> int { throw std::runtime_error("no"); });
  std::this_thread::sleep_for(50ms);
  future.cancel();
  EXPECT_THROW(future.get(), TaskCancelled);
  client.close();  // does not wait for the retry
}

TEST_F(FuturesHere, AFailedTaskIsRunAgainOnDemand) {
  static std::atomic<int> runs{0};
  runs = 0;
  const auto first = client.submit(
      [](int x) {
        if (++runs == 1) throw std::runtime_error("the first time");
        return x;
      },
      7);
  EXPECT_THROW(first.get(), TaskRaised);
  EXPECT_EQ(first.retry().get(), 7);
  EXPECT_THAT([&] { client.submit(add, 1, 1).retry(); }, testing::Throws<Error>());
}

TEST_F(Futures, OfAHigherPriorityStartFirst) {
  auto one = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
  static std::atomic<bool> over;
  static std::mutex mutex;
  static std::string order;
  over = false;
  order.clear();
  const auto blocking = one.submit([] {
    while (!over) std::this_thread::sleep_for(1ms);
    return 0;
  });
  const auto note = [](char name) {
    const std::lock_guard lock(mutex);
    order += name;
    return 0;
  };
  std::vector<Future<int>> all;
  for (int i = 0; i < 3; ++i) all.push_back(one.submit(note, 'a'));
  for (int i = 0; i < 3; ++i) all.push_back(one.with({.priority = 1}).submit(note, 'b'));
  one.list_workers();  // the scheduler answers after it has read all tasks
  over = true;
  wait(all);
  const std::lock_guard lock(mutex);
  // The first tasks with a low priority may have been on the worker already.
  EXPECT_LT(order.find_last_of('b'), order.find_last_of('a')) << order;
}

TEST_F(FuturesHere, AStreamRetriesItsMaps) {
  static std::atomic<int> runs{0};
  runs = 0;
  Stream<int> source;
  auto out = source.scatter(client)
                 .map([](int x) {
                   if (x == 2 && ++runs < 3) throw std::runtime_error("not yet");
                   return x;
                 })
                 .with({.retries = 3, .pause = 1ms})
                 .map([](int x) { return 10 * x; })
                 .gather()
                 .sink_to_vector();
  for (int x = 1; x <= 4; ++x) source.emit(x);
  source.drain();
  EXPECT_THAT(out.values(), ElementsAre(10, 20, 30, 40));
  EXPECT_EQ(runs, 3);
}

TEST_F(FuturesHere, AStreamHasTheOptionsOfItsClient) {
  static std::atomic<int> runs{0};
  runs = 0;
  Stream<int> source;
  auto out = source.scatter(client.with({.retries = 3}))
                 .map([](int x) {
                   if (++runs < 3) throw std::runtime_error("not yet");
                   return x;
                 })
                 .gather()
                 .sink_to_vector();
  source.emit(1);
  source.drain();
  EXPECT_THAT(out.values(), ElementsAre(1));
}

TEST_F(Futures, AGatherCannotRetry) {
  Stream<int> source;
  auto gathered = source.scatter(client).gather();
  EXPECT_THAT([&] { gathered.on_error(ErrorPolicy::retry(2)); },
              testing::ThrowsMessage<Error>(HasSubstr("with({.retries = n})")));
}

TEST_F(Futures, OptionsAreRefusedUnlessTheyFollowANodeThatRunsAFunction) {
  Stream<int> source;
  EXPECT_THAT([&] { source.scatter(client).with({.retries = 1}); },
              testing::ThrowsMessage<Error>(HasSubstr("directly after a map")));
}

TEST(FuturesAsArguments, ManyAreAVector) {
  const auto client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 2, .dashboard = false});
  const auto add = [](const std::vector<long>& numbers, long more) {
    return std::accumulate(numbers.begin(), numbers.end(), more);
  };
  const auto numbers = client.map([](int x, long factor) { return factor * x; }, std::vector{1, 2, 3}, 10L);
  EXPECT_EQ(client.submit(add, numbers, 5L).get(), 65);
  EXPECT_EQ(client.submit(add, std::vector<Future<long>>(), 5L).get(), 5);
  // Futures in a range, and futures of large values.
  const auto sizes = [](const std::vector<std::string>& texts) {
    std::vector<std::size_t> all;
    for (const auto& text : texts) all.push_back(text.size());
    return all;
  };
  const auto text = [](long size) { return std::string(static_cast<std::size_t>(size), 'x'); };
  const auto texts = client.map(text, numbers);
  EXPECT_EQ(client.submit(sizes, texts).get(), (std::vector<std::size_t>{10, 20, 30}));
  EXPECT_EQ(client.submit(sizes, client.map(text, std::vector{100'000L, 1L})).get(),
            (std::vector<std::size_t>{100'000, 1}));
  const auto table = client.broadcast(std::vector<int>{5, 6, 7});
  const auto looked_up = client.map([](int i, const std::vector<int>& t) { return t.at(static_cast<std::size_t>(i)); },
                                    std::vector{2, 0, 9}, table);
  EXPECT_EQ(looked_up[0].get(), 7);
  EXPECT_EQ(looked_up[1].get(), 5);
  EXPECT_THROW(looked_up[2].get(), TaskRaised);
  const auto failed = client.submit([](const std::vector<int>& x) { return x.size(); }, looked_up);
  EXPECT_THROW(failed.get(), TaskRaised);
}

}  // namespace
}  // namespace penstock
