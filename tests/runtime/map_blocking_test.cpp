#include "penstock/nodes/map_blocking.hpp"

#include <gmock/gmock.h>

#include <atomic>
#include <future>
#include <latch>
#include <memory>
#include <numeric>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "penstock/runtime.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::map_blocking_tests {
namespace {

using matchers::ElementsAre;

TEST(MapBlocking, RunsCallsAtTheSameTimeAndKeepsTheOrder) {
  const LoopThread loop;
  const Stream<int> in(loop);
  std::latch all_run(4);
  std::vector<int> out;
  const auto twice = [&](int x) {
    if (x < 4) all_run.arrive_and_wait();
    return 2 * x;
  };
  in.map_blocking(twice, 4).sink([&](int x) { out.push_back(x / 2); });
  std::vector<int> expected(500);
  std::iota(expected.begin(), expected.end(), 0);
  for (const int x : expected) in.emit(x);
  in.close();
  EXPECT_EQ(out, expected);
}

// In each round, all threads have been idle, and each call waits for all the others.
TEST(MapBlocking, WakesAThreadForEachCall) {
  constexpr int kThreads = 8;
  const LoopThread loop;
  const Stream<std::shared_ptr<std::latch>> in(loop);
  int results = 0;
  const auto meet = [](const std::shared_ptr<std::latch>& all_run) {
    all_run->arrive_and_wait();
    return 1;
  };
  in.map_blocking(meet, kThreads).sink([&](int x) { results += x; });
  for (int round = 0; round < 100; ++round) {
    const auto all_run = std::make_shared<std::latch>(kThreads);
    for (int i = 0; i < kThreads; ++i) in.async_emit(all_run, [](const std::exception_ptr& /*error*/) {});
    in.drain();
  }
  EXPECT_EQ(results, 100 * kThreads);
}

TEST(MapBlocking, LeavesTheLoopFreeAndLimitsTheElementsInFlight) {
  const LoopThread loop;
  const Stream<int> in(loop);
  std::latch door(1);
  int entered = 0;
  in.map([&](int x) { return entered = x; }).map_blocking([&](int x) { return door.wait(), x; }, 2);
  for (int x = 1; x <= 4; ++x) in.emit(x);
  std::atomic<bool> has_returned = false;
  in.async_emit(5, [&](const std::exception_ptr&) { has_returned = true; });
  std::promise<int> seen;
  loop.loop()->post([&] { seen.set_value(entered); });
  EXPECT_EQ(seen.get_future().get(), 5);
  EXPECT_FALSE(has_returned);
  door.count_down();
  in.drain();
  while (!has_returned) std::this_thread::yield();
}

struct Session {
  std::thread::id owner = std::this_thread::get_id();
};

TEST(MapBlocking, GivesEachThreadItsOwnObject) {
  const Stream<int> in{LoopThread()};
  std::latch all_run(3);
  std::set<const Session*> sessions;
  const auto ask = [&](int x, Session& session) {
    if (x < 3) all_run.arrive_and_wait();
    EXPECT_EQ(session.owner, std::this_thread::get_id());
    return static_cast<const Session*>(&session);
  };
  in.map_blocking(ask, 3, per_thread<Session>()).sink([&](const Session* one) { sessions.insert(one); });
  for (int x = 0; x < 50; ++x) in.emit(x);
  in.close();
  EXPECT_EQ(sessions.size(), 3);
}

TEST(MapBlocking, FailsOnlyTheElementWhoseCallThrows) {
  const Stream<int> in{LoopThread()};
  const Stream<Failure> errors;
  std::vector<int> out;
  const auto check = [](int x) { return x != 2 ? x : throw std::runtime_error("two"); };
  in.map_blocking(check, 2).on_error(ErrorPolicy::dead_letter(errors)).sink([&](int x) { out.push_back(x); });
  errors.sink([&](const Failure& failure) { out.push_back(-std::any_cast<int>(failure.element)); });
  for (int x = 1; x <= 3; ++x) in.emit(x);
  in.drain();
  EXPECT_THAT(out, ElementsAre(1, -2, 3));
}

TEST(MapBlocking, TakesElementsThatCannotBeCopiedAlsoInVirtualTime) {
  const VirtualLoop loop;
  const Stream<std::unique_ptr<int>> in(loop);
  std::vector<int> out;
  in.map_blocking([](std::unique_ptr<int> x) { return x; }).sink([&](const std::unique_ptr<int>& x) {
    out.push_back(*x);
  });
  in.emit(std::make_unique<int>(7));
  in.close();
  EXPECT_THAT(out, ElementsAre(7));
  EXPECT_THROW(Stream<int>().map_blocking([](int x) { return x; }, 0), Error);
}

}  // namespace
}  // namespace penstock::map_blocking_tests
