// Short tasks, which the client combines into batches.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <numeric>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <thread>
#include <vector>

#include "tests/client/becomes_true.hpp"

namespace penstock {
namespace {

using namespace std::chrono_literals;

// ---- batches -----------------------------------------------------------------------------------

// Each task in a batch has its own result.
struct ShortTasks : testing::Test {
  static std::vector<int> numbers(int count) {
    std::vector<int> all(count);
    std::iota(all.begin(), all.end(), 0);
    return all;
  }
};

TEST_F(ShortTasks, HaveTheirOwnValuesAndErrors) {
  auto client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 2, .dashboard = false});
  const auto futures = client.map(
      [](int x) {
        if (x % 100 == 7) throw std::out_of_range(std::to_string(x));
        return 2 * x;
      },
      numbers(5000));
  for (int x = 0; x < 5000; ++x) {
    if (x % 100 != 7) {
      ASSERT_EQ(futures[x].get(), 2 * x);
      continue;
    }
    try {
      futures[x].get();
      FAIL() << x;
    } catch (const TaskRaised& error) {
      EXPECT_EQ(error.text(), std::to_string(x));
      EXPECT_EQ(error.type(), "std::out_of_range");
      EXPECT_EQ(error.attempt(), 1u);
      EXPECT_THAT(error.worker(), testing::StartsWith("local-"));
    }
  }
}

TEST_F(ShortTasks, AreFilteredAndRetriedOneByOne) {
  auto client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 2, .dashboard = false});
  static std::atomic<int> failures{0};
  failures = 0;
  Stream<int> source;
  auto out = source.scatter(client)
                 .filter([](int x) {
                   if (x % 50 == 3 && failures.fetch_add(1) % 2 == 0) throw std::runtime_error("try again");
                   return x % 2 == 1;
                 })
                 .with({.retries = 20})
                 .gather()
                 .sink_to_vector();
  for (int x = 0; x < 4000; ++x) source.emit(x);
  source.drain();
  ASSERT_EQ(out.values().size(), 2000u);
  for (int i = 0; i < 2000; ++i) ASSERT_EQ(out.values()[i], 2 * i + 1);
}

TEST_F(ShortTasks, StayFilteredAfterAnAccumulate) {
  auto client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 2, .dashboard = false});
  const Stream<int> source;
  // The items of flatten() travel as one run, also on a busy machine.
  const auto odd = source.scatter(client).map([](int count) { return numbers(count); }).flatten().filter([](int x) {
    return x % 2 == 1;
  });
  const auto add = [](int sum, int x) { return sum + x; };
  const auto sums = odd.accumulate(add, 0).slice(1, 4).gather().sink_to_vector();
  const auto keyed = odd.keyed_accumulate([](int x) { return x % 4; }, add, 0).slice(1, 4).gather().sink_to_vector();
  source.emit(100);
  source.drain();
  EXPECT_EQ(sums.values(), (std::vector{4, 9, 16}));
  EXPECT_EQ(keyed.values().size(), 3u);
}

TEST_F(ShortTasks, OneThatKillsItsWorkersHarmsNoOther) {
  auto client = Client::local({.workers = 2, .dashboard = false});
  const auto futures = client.map(
      [](int x) {
        if (x == 1500) raise(SIGKILL);
        return x + 1;
      },
      numbers(2000));
  for (int x = 0; x < 2000; ++x) {
    if (x == 1500) {
      EXPECT_THROW(futures[x].get(), WorkerLost);
    } else {
      ASSERT_EQ(futures[x].get(), x + 1);
    }
  }
}

TEST_F(ShortTasks, DoNotStartIfTheWholeBatchIsCancelled) {
  static std::atomic<int> begun{0};
  begun = 0;
  auto client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
  const auto together = client.with({.batch = 100});
  static std::atomic<bool> may_end;
  may_end = false;
  const auto holds_up = client.submit([] { return becomes_true([] { return may_end.load(); }) ? 0 : 1; });
  const auto futures = together.map(
      [](int x) {
        ++begun;
        return x;
      },
      numbers(400));
  client.list_workers();  // the scheduler answers this after everything that was sent before
  client.cancel(std::vector(futures.begin(), futures.end() - 1));
  client.list_workers();
  may_end = true;
  EXPECT_EQ(holds_up.get(), 0);
  EXPECT_EQ(futures.back().get(), 399);
  EXPECT_EQ(begun, 1);
}

TEST_F(ShortTasks, AreCancelledOneByOne) {
  auto client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
  client.gather(client.map([](int x) { return x; }, numbers(100)));  // so that the client knows that they are short
  const auto futures = client.map([](int x) { return x; }, numbers(3000));
  for (int x = 0; x < 3000; x += 3) futures[x].cancel();
  for (int x = 0; x < 3000; ++x) {
    if (x % 3 != 0) {
      ASSERT_EQ(futures[x].get(), x);
    }
  }
}

// Returns nothing at once for 0. Otherwise returns the name of its worker, after more time than a batch may take.
std::string worker_if_slow(int x) {
  if (x == 0) return "";
  std::this_thread::sleep_for(std::chrono::milliseconds(25));
  return this_task::worker();
}

TEST(SlowTasks, AfterQuickOnesAreSharedByTheWorkers) {
  const Client client = Client::local({.workers = 2, .threads = 1, .dashboard = false});
  client.wait_for_workers(2, std::chrono::minutes(1));
  std::vector<int> items(5000, 0);
  items.resize(5040, 1);
  const auto expect_shared = [](std::vector<std::string> workers) {
    std::erase(workers, "");
    ASSERT_EQ(workers.size(), 40U);
    EXPECT_LT(std::ranges::count(workers, workers.front()), 40);
  };
  const Stream<std::vector<int>> source;
  const auto out = source.scatter(client).flatten().map(worker_if_slow).gather().sink_to_vector();
  source.emit(items);
  source.drain();
  expect_shared(out.values());
  expect_shared(client.gather(client.map(worker_if_slow, items)));
}

}  // namespace
}  // namespace penstock
