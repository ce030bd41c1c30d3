// Clients with real clusters. The workers are threads of this process, or separate processes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/use_future.hpp>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <mutex>
#include <numeric>
#include <penstock/penstock.hpp>
#include <thread>

#include "tests/client/becomes_true.hpp"
#include "tests/client/door.hpp"
#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::StartsWith;

int increment(int x) { return x + 1; }

struct Point {
  double x = 0, y = 0;
  std::string name;
};

Client threads(unsigned workers = 2) {
  return Client::local({.mode = LocalOptions::Workers::kThreads, .workers = workers, .dashboard = false});
}

TEST(Client, RunsAFunctionOnAWorker) {
  auto client = threads();
  EXPECT_EQ(client.submit(increment, 41).get(), 42);
}

TEST(Client, RunsFunctionsInOtherProcesses) {
  auto client = Client::local({.workers = 2, .dashboard = false});
  const auto where = client.submit([] { return static_cast<std::int64_t>(getpid()); }).get();
  EXPECT_NE(where, getpid());
}

TEST(Client, KeepsTheOutputOfTasksOutOfStandardOutput) {
  std::mutex mutex;
  std::vector<std::string> lines;
  set_log_handler([&](LogLevel, std::string_view text) {
    std::lock_guard lock(mutex);
    lines.emplace_back(text);
  });
  testing::internal::CaptureStdout();
  {
    const auto client = Client::local({.workers = 1, .dashboard = false});
    const auto print = [](const std::string& text) {
      std::cout << text << '\n';
      return 0;
    };
    client.submit(print, "one").get();
    client.submit(print, "two").get();
    EXPECT_TRUE(becomes_true([&] {
      std::lock_guard lock(mutex);
      return lines.size() == 2;
    }));
  }
  set_log_handler({});
  EXPECT_EQ(testing::internal::GetCapturedStdout(), "");
  const std::string worker = "local-" + std::to_string(getpid()) + "-1: ";
  EXPECT_THAT(lines, penstock::matchers::ElementsAre(worker + "one", worker + "two"));
}

TEST(Client, GivesItsTokenToItsOwnWorkers) {
  for (const auto mode : {LocalOptions::Workers::kProcesses, LocalOptions::Workers::kThreads}) {
    auto client = Client::local({.mode = mode, .workers = 1, .dashboard = false, .client = {.token = "open sesame"}});
    EXPECT_EQ(client.submit(increment, 41).get(), 42);
  }
}

TEST(Client, SendsLambdasWithTheirCaptures) {
  auto client = threads();
  std::vector<Future<int>> futures;
  for (int i = 0; i < 10; ++i) {
    futures.push_back(client.submit([i](int x) { return i * x; }, 3));
  }
  EXPECT_EQ(client.gather(futures), (std::vector<int>{0, 3, 6, 9, 12, 15, 18, 21, 24, 27}));
}

struct Photo {
  std::filesystem::path file;
  std::chrono::system_clock::time_point taken;
  std::chrono::sys_days day;
  std::chrono::year_month_day date;
};

Photo dated(const Photo& photo, const std::filesystem::path& folder, std::chrono::hours later) {
  const auto taken = photo.taken + later;
  const auto day = std::chrono::floor<std::chrono::days>(taken);
  return {folder / photo.file, taken, day, std::chrono::year_month_day(day)};
}

TEST(Client, TakesElementsAndFuturesInBraces) {
  auto client = threads();
  const auto two = client.submit(increment, 1);
  EXPECT_EQ(client.gather({two, client.submit(increment, 2)}), (std::vector<int>{2, 3}));
  EXPECT_EQ(client.gather(client.map(increment, {1, 2})), (std::vector<int>{2, 3}));
  int sum = 0;
  for (const auto& future : as_completed({two, two})) sum += future.get();
  EXPECT_EQ(sum, 4);
}

TEST(Client, SendsPathsTimesAndDates) {
  auto client = Client::local({.workers = 1, .dashboard = false});
  const std::filesystem::path latin1 = "caf\xe9.jpg";  // not UTF-8
  const std::chrono::system_clock::time_point noon = std::chrono::sys_days(std::chrono::year(2024) / 2 / 28) + 12h;
  const Photo result = client.submit(dated, Photo{latin1, noon, {}, {}}, std::filesystem::path("/photos"), 24h).get();
  EXPECT_EQ(result.file, "/photos/caf\xe9.jpg");
  EXPECT_EQ(result.taken, noon + 24h);
  EXPECT_EQ(result.date, std::chrono::year(2024) / 2 / 29);
  EXPECT_EQ(result.day, std::chrono::sys_days(result.date));

  Stream<std::filesystem::path> files;
  auto names = files.scatter(client)
                   .map([](const std::filesystem::path& file) { return file.filename(); })
                   .gather()
                   .sink_to_vector();
  files.emit(result.file);
  files.drain();
  EXPECT_THAT(names.values(), penstock::matchers::ElementsAre(latin1));
}

TEST(Client, SendsAggregatesAndContainersWithNothingToWrite) {
  auto client = threads();
  const auto moved = client.submit(
      [](const Point& point, const std::map<std::string, double>& by) {
        return Point{point.x + by.at("x"), point.y + by.at("y"), point.name + "'"};
      },
      Point{1, 2, "p"}, std::map<std::string, double>{{"x", 10}, {"y", 20}});
  EXPECT_EQ(moved.get().x, 11);
  EXPECT_EQ(moved.get().name, "p'");
}

TEST(Client, MapsARangeInOrder) {
  auto client = threads();
  std::vector<int> numbers(10'000);
  std::iota(numbers.begin(), numbers.end(), 0);
  const auto values = client.gather(client.map(increment, numbers));
  ASSERT_EQ(values.size(), numbers.size());
  for (int i = 0; i < 10'000; ++i) ASSERT_EQ(values[i], i + 1);
}

TEST(Client, CarriesLargeValuesBothWays) {
  auto client = threads();
  std::vector<double> large(4 << 20, 1.5);
  const auto back = client.submit([](const std::vector<double>& x) { return x; }, large).get();
  EXPECT_EQ(back, large);
}

TEST(Client, ReportsTheExceptionAndItsWorker) {
  auto client = threads();
  const auto future =
      client.submit([](int x) -> int { throw std::out_of_range("no element " + std::to_string(x)); }, 7);
  try {
    future.get();
    FAIL() << "no exception";
  } catch (const TaskRaised& error) {
    EXPECT_EQ(error.type(), "std::out_of_range");
    EXPECT_EQ(error.text(), "no element 7");
    EXPECT_EQ(error.attempt(), 1u);
    EXPECT_THAT(error.worker(), HasSubstr("local-"));
    EXPECT_THAT(error.task(), HasSubstr("lambda"));
    EXPECT_THAT(error.what(), HasSubstr("task raised std::out_of_range: no element 7 ("));
  }
  EXPECT_EQ(future.status(), FutureStatus::kFailed);
}

TEST(Client, FailsATaskThatKillsThreeWorkersAndReportsTheCause) {
  auto client = Client::local({.workers = 1, .dashboard = false});
  const auto future = client.submit(
      [](int x) -> int {
        if (x == 3) std::abort();
        return x;
      },
      3);
  try {
    future.get();
    FAIL() << "no exception";
  } catch (const WorkerLost& error) {
    EXPECT_THAT(error.what(), StartsWith("worker local-"));  // so the name of the task is not repeated in front
    EXPECT_THAT(error.what(),
                AllOf(HasSubstr("died while running"), HasSubstr(". 3 workers have died while running this task")));
    EXPECT_THAT(error.what(), HasSubstr("SIGABRT"));
  }
  EXPECT_EQ(client.submit(increment, 1).get(), 2) << "the cluster still works";
}

TEST(Client, OfALocalClusterThatStopsNormallyLogsNoWarning) {
  testing::internal::CaptureStderr();
  for (int i = 0; i < 5; ++i) {  // stops each cluster while its workers are starting
    auto client = Client::local({.workers = 2, .dashboard = false});
  }
  EXPECT_THAT(testing::internal::GetCapturedStderr(), testing::Not(HasSubstr("is lost")));
}

TEST(Client, OfALocalClusterHasNothingToUpload) {
  try {
    Client::local({.mode = Client::Workers::kThreads, .workers = 1, .dashboard = false, .client = {.upload = true}});
    FAIL() << "no exception";
  } catch (const Error& error) {
    EXPECT_THAT(error.what(), HasSubstr("ClientOptions::upload is for Client::connect()"));
  }
}

TEST(Client, CancelsATask) {
  const Door door;
  auto client = threads(1);
  auto slow = client.submit(when_open, 1, door.name());
  auto waiting = client.submit(increment, 1);
  waiting.cancel();
  EXPECT_THROW(waiting.get(), TaskCancelled);
  door.open();
  EXPECT_EQ(slow.get(), 1);
}

TEST(Client, SettlesFuturesWithAnErrorWhenItIsDestroyed) {
  Future<int> future;
  {
    auto client = threads(1);
    future = client.submit(until_stopped, 1);
  }
  EXPECT_THROW(future.get(), TaskCancelled);
}

TEST(Client, WaitsFiveSecondsForASchedulerByDefault) { EXPECT_EQ(Duration(ClientOptions().connect_timeout), 5s); }

TEST(Client, NamesTheAddressIfNoSchedulerAnswers) {
  try {
    Client::connect("127.0.0.1:1", {.connect_timeout = 500ms});
    FAIL() << "no exception";
  } catch (const Error& error) {
    EXPECT_THAT(error.what(), HasSubstr("no scheduler at 127.0.0.1:1"));
  }
}

TEST(Client, ConnectsWithinACoroutineAndAwaitsResults) {
  auto cluster = threads();  // in this process, but the second client connects to its address
  asio::io_context io;
  int result = 0;
  asio::co_spawn(
      io,
      [](Client client, int& out) -> asio::awaitable<void> { out = co_await client.submit(increment, 1).async_get(); }(
                                      cluster, result),
      asio::detached);
  io.run();
  EXPECT_EQ(result, 2);
}

TEST(Client, ReportsAFailedConnectionToTheCompletionToken) {
  asio::io_context io;
  auto future =
      Client::async_connect("127.0.0.1:1", {.connect_timeout = 300ms}, asio::bind_executor(io, asio::use_future));
  io.run();
  EXPECT_THROW(future.get(), Error);
}

TEST(Client, RejectsInvalidAddressesAtOnce) {
  for (const char* wrong : {"", "127.0.0.1:99999", ":8786", "mill:abc", "http://mill:8786"}) {
    try {
      Client::connect(wrong, {.connect_timeout = 1h});
      FAIL() << wrong;
    } catch (const Error& error) {
      EXPECT_THAT(error.what(), HasSubstr("is not the address of a scheduler"));
      EXPECT_THAT(error.what(), HasSubstr(wrong));
    }
  }
}

TEST(Client, HasItsOwnWorkersWhenItIsMade) {
  EXPECT_EQ(Client::local({.workers = 2, .dashboard = false}).workers(), 2u);
}

TEST(Client, IsTheDefaultUntilItIsDestroyed) {
  EXPECT_THROW(Client::current(), Error);
  auto client = threads(1);
  EXPECT_EQ(Client::current().submit(increment, 1).get(), 2);
}

TEST(Client, ServesManyThreadsAtOnce) {
  auto client = threads();
  std::vector<std::thread> users;
  std::atomic<int> right{0};
  for (int t = 0; t < 8; ++t) {
    users.emplace_back([&, t] {
      for (int i = 0; i < 200; ++i) right += client.submit(increment, t * 1000 + i).get() == t * 1000 + i + 1;
    });
  }
  for (auto& user : users) user.join();
  EXPECT_EQ(right, 1600);
}

TEST(Client, RefusesAnArgumentThatIsTooLargeForOneMessage) {
  auto client = Client::local(
      {.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false, .client = {.shared_memory = false}});
  const std::string huge((std::size_t{600} << 20), 'x');
  EXPECT_THROW(client.submit([](const std::string& s) { return s.size(); }, huge).get(), TaskRefused);
}

}  // namespace
}  // namespace penstock
