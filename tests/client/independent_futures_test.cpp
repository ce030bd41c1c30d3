// No task waits for a slow one, and cancellations and deadlines reach exactly their task.
#include <gtest/gtest.h>

#include <algorithm>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/io_context.hpp>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <penstock/penstock.hpp>
#include <system_error>

#include "tests/client/door.hpp"

namespace penstock {
namespace {

// Returns at once without a door. Otherwise it waits until the door opens, or until it is asked to stop.
int serve_request(const std::string& door) noexcept {
  if (door.empty()) return 0;
  std::ofstream(door + ".reached", std::ios::app) << 'x';
  const auto stop = this_task::stop_token();
  becomes_true([&] { return stop.stop_requested() || std::filesystem::exists(door); });
  if (stop.stop_requested()) std::ofstream(door + ".stopped").close();
  return 1;
}
PENSTOCK_TASK(serve_request)

class IndependentFutures : public testing::TestWithParam<Client::Workers> {
 protected:
  using Ms = std::chrono::milliseconds;
  using Doors = std::vector<std::string>;

  static Client cluster(int workers, ClientOptions options = {}) {
    Client client =
        Client::local({.mode = GetParam(), .workers = workers, .dashboard = false, .client = std::move(options)});
    client.wait_for_workers(workers);
    return client;
  }
  // The client learns that the tasks are short, and then number 10 is slow.
  std::vector<Future<int>> burst(const Client& client) const {
    Doors doors(40);
    for (int i = 0; i < 50; ++i) wait(client.map(serve_request, doors));
    doors[10] = door_.name();
    auto futures = client.map(serve_request, doors);
    EXPECT_TRUE(door_.is_reached());
    return futures;
  }
  Future<int> block(const Client& client) const {
    auto future = client.submit(serve_request, door_.name());
    EXPECT_TRUE(door_.is_reached());
    return future;
  }
  bool is_stopped() const {
    return becomes_true([this] { return std::filesystem::exists(door_.name() + ".stopped"); });
  }
  static bool has_begun(const Door& door) { return std::filesystem::exists(door.name() + ".reached"); }

  // Starts a wait and cancels it. run() returns only if the wait has left no work behind.
  static void expect_abort(auto start) {
    asio::io_context io;
    asio::cancellation_signal signal;
    std::exception_ptr seen;
    const auto note = [&](const std::exception_ptr& error, const auto&...) { seen = error; };
    start(asio::bind_cancellation_slot(signal.slot(),
                                       asio::bind_executor(asio::any_io_executor(io.get_executor()), note)));
    signal.emit(asio::cancellation_type::terminal);
    io.run();
    ASSERT_TRUE(seen);
    EXPECT_THROW(std::rethrow_exception(seen), std::system_error);
  }

  Door door_;
};

INSTANTIATE_TEST_SUITE_P(Workers, IndependentFutures,
                         testing::Values(Client::Workers::kProcesses, Client::Workers::kThreads));

TEST_P(IndependentFutures, FinishBesideASlowOneWhichRunsOnce) {
  const Client client = cluster(2);
  auto completed = as_completed(burst(client));
  for (int i = 0; i < 39; ++i) ASSERT_EQ(completed.next().value_or(Future<int>()).get(), 0);
  door_.open();
  EXPECT_EQ(completed.next().value_or(Future<int>()).get(), 1);
  EXPECT_EQ(std::filesystem::file_size(door_.name() + ".reached"), 1U);
}

TEST_P(IndependentFutures, AreLikeTheElementsOfAStreamWithoutAnOrder) {
  const Client client = cluster(2);
  std::atomic<int> quick = 0;
  std::atomic<int> quick_before_slow = 0;
  const Stream<std::string> source;
  source.scatter(client).map(serve_request).gather({.order = Order::kCompletion}).sink([&](int is_slow) {
    if (is_slow != 0) quick_before_slow = quick.load();
    if (is_slow == 0 && ++quick == 4999) door_.open();
  });
  for (int i = 0; i < 5000; ++i) source.emit(i == 4321 ? door_.name() : "");
  source.drain();
  EXPECT_EQ(quick_before_slow, 4999);
  EXPECT_EQ(std::filesystem::file_size(door_.name() + ".reached"), 1U);
}

TEST_P(IndependentFutures, StopAloneWhenTheyAreCancelledInABatch) {
  const Client client = cluster(1).with({.batch = 40});
  auto futures = burst(client);
  futures[10].cancel();
  EXPECT_TRUE(is_stopped());
  futures.erase(futures.begin() + 10);
  EXPECT_EQ(client.gather(futures), std::vector<int>(39));
}

TEST_P(IndependentFutures, DoNotStartWhenTheyAreCancelledInAWaitingBatch) {
  const Client client = cluster(1);
  const Door never;
  block(client);
  const auto futures = client.with({.batch = 3}).map(serve_request, Doors{"", never.name(), ""});
  client.list_workers();  // the scheduler has the batch
  futures[1].cancel();
  client.list_workers();
  door_.open();
  EXPECT_EQ(futures[0].get() + futures[2].get(), 0);
  EXPECT_FALSE(has_begun(never));
}

TEST_P(IndependentFutures, ReplaceOnlyAWorkerProcessIfTheyIgnoreTheirCancellation) {
  const Client client = cluster(1).with({.grace = Ms(1)});
  const auto deaf = client.submit(when_open, 1, door_.name());
  ASSERT_TRUE(door_.is_reached());
  deaf.cancel();
  const auto next = client.submit(serve_request, std::string());
  if (GetParam() == Client::Workers::kThreads) {
    EXPECT_FALSE(next.wait_for(Ms(100)));
    door_.open();
  }
  EXPECT_EQ(next.get(), 0);
  EXPECT_FALSE(std::filesystem::exists(door_.name() + ".stuck"));
}

TEST_P(IndependentFutures, OfAClientThatHasLeftReplaceNoWorkerWithinTheirGracePeriod) {
  const Client client = cluster(1);
  {
    const Client other = Client::connect(client.address()).with({.grace = std::chrono::hours(1)});
    other.submit(when_open, 1, door_.name());
    ASSERT_TRUE(door_.is_reached());
  }
  const auto pinned = client.with({.worker = client.list_workers().at(0).name}).submit(serve_request, std::string());
  EXPECT_FALSE(pinned.wait_for(Ms(200)));
  door_.open();
  EXPECT_EQ(pinned.get(), 0);
}

TEST_P(IndependentFutures, MissTheirDeadlineWhereverTheyWait) {
  const Client client = cluster(1);
  const Client hurried = client.with({.retries = 5, .pause = std::chrono::hours(1), .deadline = Ms(50)});
  const auto fails = [](int) -> int { throw Error("again"); };
  EXPECT_THROW(hurried.submit(fails, 0).get(), TaskTimedOut);
  const Door never;
  EXPECT_THROW(client.with({.deadline = Ms(0)}).submit(serve_request, never.name()).get(), TaskTimedOut);
  const auto slow = block(client);
  const auto queued = hurried.submit(serve_request, never.name());
  EXPECT_THROW(queued.get(), TaskTimedOut);
  EXPECT_THROW(queued.retry().get(), TaskTimedOut);
  EXPECT_THROW(hurried.submit(fails, slow).get(), TaskTimedOut);
  door_.open();
  EXPECT_EQ(
      client.with({.deadline = std::chrono::hours(1)}).submit(remote<int(std::string)>("serve_request"), "").get(), 0);
  EXPECT_FALSE(has_begun(never));
  EXPECT_THROW(Stream<std::string>().scatter(hurried), Error);
}

TEST_P(IndependentFutures, AreRefusedAtOnceByAFullClient) {
  const Client client = cluster(1, {.max_tasks = 1});
  const auto slow = block(client);
  EXPECT_FALSE(client.try_submit(serve_request, std::string()));
  EXPECT_THROW(client.with({.deadline = Ms(20)}).submit(serve_request, std::string()).get(), TaskTimedOut);
  slow.cancel();
  EXPECT_EQ(client.try_submit(serve_request, std::string()).value_or(Future<int>()).get(), 0);
}

TEST_P(IndependentFutures, OutliveACancelledWaitUnlessTheyAreTemporary) {
  const Client client = cluster(1);
  const std::vector futures{block(client)};
  auto completed = as_completed(futures);
  const auto next = [&](auto token) { completed.async_next(token); };
  expect_abort([&](auto token) { futures[0].async_get(token); });
  expect_abort([&](auto token) { async_wait(futures, token); });
  expect_abort([&](auto token) { async_gather(futures, token); });
  expect_abort([&](auto token) { client.async_get<int>("nothing", std::chrono::hours(1), token); });
  expect_abort(next);
  expect_abort([&](auto token) { Future<int>(futures[0]).async_get(token); });
  EXPECT_EQ(futures[0].status(), FutureStatus::kPending);
  const Door never;
  expect_abort([&](auto token) { client.submit(serve_request, never.name()).async_get(token); });
  futures[0].cancel();
  EXPECT_EQ(client.submit(serve_request, std::string()).get(), 0);
  EXPECT_FALSE(has_begun(never));
  expect_abort(next);  // although its future is ready
  EXPECT_TRUE(completed.next());
}

TEST_P(IndependentFutures, AreLikeAStreamWhichKeepsItsElementsAndErrorsAfterACancelledWait) {
  const Client client = cluster(1);
  const Stream<std::string> source;
  std::atomic<int> results = 0;
  source.scatter(client, {.max_in_flight = 1}).map(serve_request).gather().sink([&](int) {
    if (++results == 2) throw Error("the second one");
  });
  source.emit(door_.name());
  expect_abort([&](auto token) { source.async_emit("", token); });
  expect_abort([&](auto token) { source.async_drain(token); });
  door_.open();
  EXPECT_THROW(source.drain(), Error);
  EXPECT_EQ(results, 2);
  EXPECT_NO_THROW(source.drain());
}

}  // namespace
}  // namespace penstock
