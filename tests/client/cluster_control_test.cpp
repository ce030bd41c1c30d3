// Timeouts, tasks that are pinned to one worker, and calls that control workers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <unistd.h>

#include <algorithm>
#include <asio/co_spawn.hpp>
#include <asio/use_future.hpp>
#include <atomic>
#include <csignal>
#include <penstock/penstock.hpp>
#include <set>
#include <thread>

#include "tests/client/becomes_true.hpp"
#include "tests/client/door.hpp"
#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using namespace std::chrono_literals;
using penstock::matchers::ElementsAre;
using testing::HasSubstr;
using testing::SizeIs;
using testing::UnorderedElementsAre;

int process() { return getpid(); }
std::string worker_name() { return this_task::worker(); }

int endless() { return until_stopped(1); }
int deaf() {
  while (true) std::this_thread::sleep_for(1ms);
}

struct Timeouts : testing::Test {
  Client client =
      Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .threads = 2, .dashboard = false});
};

TEST_F(Timeouts, ATaskThatIsAskedToStopFailsWithItsTimeout) {
  const auto future = client.with({.timeout = 50ms, .grace = 1h}).submit(endless);
  EXPECT_THAT([&] { future.get(); }, testing::ThrowsMessage<TaskTimedOut>(HasSubstr("longer than 50 ms")));
  EXPECT_EQ(client.submit([] { return this_task::stop_token().stop_requested(); }).get(), false);
}

// After very short tasks, the thread that runs a task has also read it.
TEST(LongTask, DoesNotKeepItsWorkerFromReadingAfterManyShortOnes) {
  const Client client = Client::local({.workers = 1, .threads = 2, .dashboard = false});
  const auto task = [](int x, const std::string& door) { return door.empty() ? x : when_open(x, door); };
  for (int round = 0; round < 5; ++round) {
    const Door door;
    for (int i = 0; i < 100; ++i) ASSERT_EQ(client.submit(task, i, std::string()).get(), i);
    const auto slow = client.with({.batch = 1}).submit(task, 1, door.name());
    ASSERT_TRUE(door.is_reached());
    EXPECT_EQ(client.submit(task, 2, std::string()).get(), 2);
    door.open();
    EXPECT_EQ(slow.get(), 1);
  }
}

TEST_F(Timeouts, DoNotAffectTasksThatFinishInTime) {
  std::vector<Future<int>> all;
  for (int i = 0; i < 100; ++i) all.push_back(client.with({.timeout = 1h}).submit([](int x) { return x; }, i));
  for (int i = 0; i < 100; ++i) EXPECT_EQ(all[i].get(), i);
}

// Every attempt is endless, because a busy machine could make a short one time out too. core_test.cpp has a retry that
// succeeds.
TEST_F(Timeouts, MayBeRetried) {
  static std::atomic<int> runs{0};
  runs = 0;
  const auto future =
      client.with({.retries = 2, .timeout = 50ms, .grace = 1h}).submit([] { return ++runs, endless(); });
  EXPECT_THROW(future.get(), TaskTimedOut);
  EXPECT_EQ(runs, 3);
}

TEST_F(Timeouts, ApplyToOneMapOfAStream) {
  static std::atomic<int> before, runs;
  before = runs = 0;
  Stream<int> source;
  source.scatter(client)
      .map([](int x) {
        std::this_thread::sleep_for(100ms);  // longer than the timeout of the next map
        if (!this_task::stop_token().stop_requested()) ++before;
        return x;
      })
      .map([](int) { return ++runs, endless(); })
      .with({.timeout = 50ms, .grace = 1h})
      .gather()
      .sink([](int) { ADD_FAILURE() << "it did not time out"; });
  EXPECT_THROW((source.emit(1), source.drain()), TaskTimedOut);
  EXPECT_EQ(before, 1);
  EXPECT_EQ(runs, 1);
}

TEST_F(Timeouts, OfOneMapDoNotCoverTheMapsAroundIt) {
  const auto add_one = [](int x) { return x + 1; };
  Stream<int> source;
  auto out =
      source.scatter(client).map(add_one).map(add_one).with({.timeout = 1h}).map(add_one).gather().sink_to_vector();
  source.emit(1);
  source.drain();
  EXPECT_THAT(out.values(), ElementsAre(4));
  EXPECT_EQ(client.list_workers().at(0).done, 3u) << "each map must be a separate task";
}

TEST_F(Timeouts, ThatAreNegativeAreRefused) {
  EXPECT_THAT([&] { client.with({.timeout = -1ms}).submit(endless); },
              testing::ThrowsMessage<Error>(HasSubstr("timeout")));
}

TEST_F(Timeouts, ACancelledTaskIsAskedToStop) {
  static std::atomic<bool> running, ended;
  running = ended = false;
  const auto future = client.submit([] {
    running = true;
    endless();
    ended = true;
    return 0;
  });
  EXPECT_TRUE(becomes_true([] { return running.load(); }));
  future.cancel();
  EXPECT_TRUE(becomes_true([] { return ended.load(); }));
}

TEST(TimeoutsOfProcesses, ATaskThatDoesNotStopIsEndedWithItsProcess) {
  auto client = Client::local({.workers = 1, .dashboard = false});
  const int before = client.submit(process).get();
  const auto future = client.with({.timeout = 50ms}).submit(deaf);
  EXPECT_THROW(future.get(), TaskTimedOut);
  EXPECT_NE(client.submit(process).get(), before);
}

TEST(TimeoutsOfProcesses, OtherTasksOfTheWorkerFinishFirst) {
  auto client = Client::local({.workers = 1, .threads = 2, .dashboard = false, .client = {.threads_per_process = 0}});
  const Door door;
  const auto slow = client.submit([](const std::string& name) { return when_open(process(), name); }, door.name());
  ASSERT_TRUE(door.is_reached());
  const int before = client.submit(process).get();
  const auto stuck = client.with({.timeout = 50ms}).submit(deaf);
  EXPECT_THROW(stuck.get(), TaskTimedOut);
  door.open();
  EXPECT_EQ(slow.get(), before);
  // A worker reports the timeout before it leaves, so its free thread may still get a task in between.
  EXPECT_TRUE(becomes_true([&] { return client.submit(process).get() != before; }));
}

TEST(TimeoutsOfProcesses, ATaskThatWaitsForOthersRunsElsewhere) {
  auto client = Client::local({.workers = 1, .threads = 2, .dashboard = false, .client = {.threads_per_process = 0}});
  // The only other thread is blocked when this task submits another one.
  const Door door;
  const auto ask = [](const std::string& name) {
    wait_at(name);
    return Client::current().submit([] { return 1; }).get() + 1;
  };
  const auto asks = client.submit(ask, door.name());
  ASSERT_TRUE(door.is_reached());
  EXPECT_THROW(client.with({.timeout = 50ms, .grace = 50ms}).submit(deaf).get(), TaskTimedOut);
  door.open();
  EXPECT_EQ(asks.get(), 2);
}

// ---- one worker, and every worker ----------------------------------------------------------------

struct Control : testing::Test {
  Client client = Client::local({.workers = 3, .dashboard = false});

  std::vector<std::string> names() const {
    std::vector<std::string> names;
    for (const auto& worker : client.list_workers()) names.push_back(worker.name);
    return names;
  }
};

TEST_F(Control, ListsTheWorkers) {
  const auto workers = client.list_workers();
  ASSERT_THAT(workers, SizeIs(3));
  for (const auto& worker : workers) {
    EXPECT_EQ(worker.threads, 1u);
    EXPECT_FALSE(worker.leaving);
  }
}

TEST_F(Control, ATaskRunsOnTheWorkerThatIsNamed) {
  for (const auto& name : names()) {
    for (int i = 0; i < 5; ++i) EXPECT_EQ(client.with({.worker = name}).submit(worker_name).get(), name);
  }
}

TEST_F(Control, ATaskForAnUnknownWorkerFailsWithTheReason) {
  EXPECT_THAT([&] { client.with({.worker = "nobody"}).submit(worker_name).get(); },
              testing::ThrowsMessage<NoWorker>(HasSubstr("'nobody'")));
}

TEST_F(Control, AMapOfAStreamRunsOnOneWorker) {
  const std::string name = names().at(1);
  Stream<int> source;
  auto out = source.scatter(client)
                 .map([](int x) { return x; })
                 .map([](int) { return worker_name(); })
                 .with({.worker = name})
                 .map([](const std::string& one) { return one + (one == worker_name() ? "" : " and another"); })
                 .with({.worker = name})
                 .gather()
                 .sink_to_vector();
  for (int x = 0; x < 20; ++x) source.emit(x);
  source.drain();
  EXPECT_THAT(out.values(), testing::Each(name));
}

TEST_F(Control, RunsAFunctionOnEachWorker) {
  std::set<int> processes;
  const auto futures = client.run_on_all([](int x) { return x + getpid(); }, 1);
  EXPECT_THAT(futures, SizeIs(3));
  for (const auto& [name, future] : futures) processes.insert(future.get());
  EXPECT_THAT(processes, SizeIs(3));
}

TEST_F(Control, ATaskForAWorkerThatDiesFails) {
  const std::string name = names().front();
  const auto future = client.with({.worker = name}).submit([] {
    kill(getpid(), SIGKILL);
    return 0;
  });
  EXPECT_THROW(future.get(), WorkerLost);
}

TEST_F(Control, RetiredWorkersFinishTheirRunningTasksAndAreNotRestarted) {
  const std::string name = names().front();
  const Door door;
  const auto slow = client.with({.worker = name}).submit(when_open, 7, door.name());
  ASSERT_TRUE(door.is_reached());
  const auto told = client.retire_workers({name, "nobody"});
  ASSERT_THAT(told, SizeIs(1));
  EXPECT_EQ(told.front().name, name);
  EXPECT_TRUE(told.front().leaving);
  door.open();
  EXPECT_EQ(slow.get(), 7);
  EXPECT_TRUE(becomes_true([&] { return names().size() == 2; }));
  for (int i = 0; i < 20; ++i) EXPECT_NE(client.submit(worker_name).get(), name);
  EXPECT_THAT(names(), SizeIs(2));
}

TEST_F(Control, AsksWithoutBlockingToo) {
  asio::io_context io;
  auto done = asio::co_spawn(
      io,
      [client = client]() -> asio::awaitable<std::size_t> {
        const auto workers = co_await client.async_list_workers();
        const auto running = client.run_on(workers, worker_name);
        for (const auto& worker : workers) EXPECT_EQ(co_await running.at(worker.name).async_get(), worker.name);
        std::vector<std::string> retired{workers.at(0).name};
        const auto told = co_await client.async_retire_workers(retired);
        co_return workers.size() * 10 + told.size();
      },
      asio::use_future);
  io.run();
  EXPECT_EQ(done.get(), 31u);
}

TEST_F(Control, AClosedClientSaysThatItIsClosed) {
  client.close();
  EXPECT_THAT([&] { client.list_workers(); }, testing::ThrowsMessage<Error>(HasSubstr("closed")));
}

// ---- fairness -----------------------------------------------------------------------------------

int a_millisecond(int x) {
  std::this_thread::sleep_for(1ms);
  return x;
}

// If one client submits very many tasks, another client waits only for the tasks that are already on workers. 3000 tasks wait
// whenever the other client submits one. With a common queue, each of its tasks would have to wait for all of them.
TEST(Fairness, AFloodDelaysAnotherClientOnlyByTheTasksThatAreAlreadyOnWorkers) {
  auto flood = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 2, .dashboard = false});
  constexpr int kFlood = 3000;
  static std::atomic<int> flooded;
  flooded = 0;
  std::vector<Future<int>> all;
  const auto fill_up = [&] {
    for (int x = 0; std::ssize(all) - flooded < kFlood; ++x) {
      all.push_back(flood.submit(
          [](int y) {
            ++flooded;
            return a_millisecond(y);
          },
          x));
    }
    flood.list_workers();  // the scheduler answers after it has read all tasks
  };
  fill_up();
  EXPECT_TRUE(becomes_true([] { return flooded > 200; }));  // by now the scheduler knows their run time
  auto other = Client::connect(flood.address());
  std::vector<int> meanwhile;
  for (int i = 0; i < 21; ++i) {
    fill_up();
    const int before = flooded;
    EXPECT_EQ(other.submit(a_millisecond, i).get(), i);
    meanwhile.push_back(flooded - before);
  }
  // At most 20 ms of work wait for each of two threads, and a little more because messages take time. This uses the
  // median, because a busy machine may delay some messages.
  std::nth_element(meanwhile.begin(), meanwhile.begin() + 10, meanwhile.end());
  EXPECT_LT(meanwhile[10], 300);
  wait(all);
}

TEST(Fairness, ClientsShareByWeight) {
  const auto cluster = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
  ClientOptions four_times;
  four_times.weight = 4;
  const auto light = Client::connect(cluster.address()).with({.batch = 1});
  const auto heavy = Client::connect(cluster.address(), four_times).with({.batch = 1});
  static std::atomic<int> of_light, of_heavy, share_of_light;
  of_light = of_heavy = 0;
  constexpr int kTasks = 400;
  static std::atomic<bool> all_are_there;
  all_are_there = false;
  std::vector<Future<int>> all{
      cluster.submit([] { return becomes_true([] { return all_are_there.load(); }) ? 0 : 1; })};
  for (int i = 0; i < kTasks; ++i) {
    all.push_back(light.submit([](int x) { return ++of_light, a_millisecond(x); }, i));
    all.push_back(heavy.submit(
        [](int x) {
          if (++of_heavy == kTasks * 3 / 4) share_of_light = of_light.load();
          return a_millisecond(x);
        },
        i));
  }
  // The scheduler answers this after it has handled everything that the client sent before.
  light.list_workers();
  heavy.list_workers();
  all_are_there = true;
  wait(all);
  // The light client gets a quarter of 300, and the tasks that were on the worker before the other client's tasks
  // arrived.
  EXPECT_LT(share_of_light, 150);
  EXPECT_GT(share_of_light, 40);
}

TEST(Retries, ARetriedTaskRunsBeforeThoseSubmittedAfterIt) {
  auto one = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .threads = 1, .dashboard = false});
  static std::atomic<int> finished;
  finished = 0;
  const auto run = [](int x, const std::string& door) {
    std::this_thread::sleep_for(30ms);  // a worker gets shorter tasks in advance
    wait_at(door);
    if (x == 0 && this_task::attempt() == 1) throw std::runtime_error("the first time");
    return finished++;
  };
  const Door first, others;
  std::vector<Future<int>> order;
  const Client retrying = one.with({.retries = 1, .batch = 1});
  for (int x = 0; x < 5; ++x) order.push_back(retrying.submit(run, x, (x == 0 ? first : others).name()));
  one.list_workers();  // the scheduler answers after it has read all tasks
  first.open();
  ASSERT_TRUE(others.is_reached());  // task 1 has the thread before the client knows of the failure
  one.list_workers();                // the client has read the failure
  one.list_workers();                // the scheduler has read the retry
  others.open();
  EXPECT_THAT(one.gather(order), ElementsAre(1, 0, 2, 3, 4));
}

// With one worker that has one thread, the tasks of a stream must run in this order. They are pinned, because a worker
// that the system has delayed returns its other tasks. tests/sim/sharing_test.cpp checks those in virtual time.
TEST(Fairness, AStreamIsFirstInFirstOut) {
  const auto client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
  static std::atomic<int> last, out_of_order;
  last = -1;
  out_of_order = 0;
  Stream<int> source;
  source.scatter(client)
      .map([](int x) {
        if (last.exchange(x) != x - 1) ++out_of_order;
        return x;
      })
      .with({.batch = 1, .worker = client.list_workers().at(0).name})
      .gather()
      .sink([](int) {});
  for (int x = 0; x < 5000; ++x) source.emit(x);
  source.drain();
  EXPECT_EQ(last, 4999);
  EXPECT_EQ(out_of_order, 0);
}

}  // namespace
}  // namespace penstock
