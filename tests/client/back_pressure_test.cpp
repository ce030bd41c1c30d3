// The number of elements and tasks in flight is limited, whatever a stream does.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <penstock/penstock.hpp>
#include <thread>
#include <vector>

#include "tests/client/becomes_true.hpp"

namespace penstock {
namespace {

using namespace std::chrono_literals;

// A task that waits until the test lets it end.
std::atomic<bool> may_end{false};
std::atomic<int> waiting_to_end{0};
int end_when_allowed(int x) {
  ++waiting_to_end;
  while (!may_end) std::this_thread::sleep_for(1ms);
  return x;
}

std::atomic<int> opened{0};
std::vector<int> fifty(int x) {
  ++opened;
  return std::vector<int>(50, x);
}

struct BackPressure : testing::Test {
  BackPressure() {
    may_end = false;
    waiting_to_end = 0;
    opened = 0;
  }
  // Waits until the count has reached `expected`, and returns it when it stays. A pause before that is not the end.
  static int settled(const std::atomic<int>& count, int expected) {
    EXPECT_TRUE(becomes_true([&] { return count >= expected; })) << count << " of " << expected;
    int before = -1;
    while (before != count) {
      before = count;
      std::this_thread::sleep_for(300ms);
    }
    return before;
  }

  // Emits in a separate thread, which ends even if the test fails.
  struct Emitter {
    template <class Emit>
    explicit Emitter(Emit emit) : thread(std::move(emit)) {}
    ~Emitter() { join(); }
    void join() {
      may_end = true;
      if (thread.joinable()) thread.join();
    }
    std::thread thread;
  };

  // Has enough threads for every stage, even if all tasks of one stage wait.
  const Client client =
      Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .threads = 16, .dashboard = false});
};

TEST_F(BackPressure, PassesThroughAChainOfScatters) {
  Stream<int> source;
  std::atomic<int> between{0};
  auto out = source.scatter(client, {.max_in_flight = 4})
                 .map([](int x) { return x; })
                 .gather()
                 .map([&](int x) { return ++between, x; })
                 .scatter(client, {.max_in_flight = 4})
                 .map(end_when_allowed)
                 .gather()
                 .sink_to_vector();
  Emitter emitter([&] {
    for (int x = 0; x < 200; ++x) source.emit(x);
  });
  EXPECT_EQ(settled(between, 5), 5) << "four are in flight, and one waits";
  emitter.join();
  source.drain();
  EXPECT_EQ(out.values().size(), 200u);
}

TEST_F(BackPressure, PassesThroughFlatten) {
  Stream<int> source;
  auto out = source.scatter(client, {.max_in_flight = 4})
                 .map(fifty)
                 .flatten()
                 .map(fifty)
                 .flatten()
                 .map(end_when_allowed)
                 .gather()
                 .sink_to_vector();
  Emitter emitter([&] {
    for (int x = 0; x < 8; ++x) source.emit(x);
  });
  ASSERT_TRUE(becomes_true([] { return waiting_to_end == 16; }));
  EXPECT_LE(settled(opened, 2), 4 + 50) << "the elements in flight, and the items of the first one";
  emitter.join();
  source.drain();
  EXPECT_EQ(out.values().size(), 8u * 50 * 50);
}

TEST_F(BackPressure, OfAJoinReachesAllItsInputs) {
  Stream<int> first, second;
  auto out = first.scatter(client)
                 .combine_latest(second.scatter(client, {.max_in_flight = 4}))
                 .buffer(4)
                 .starmap([](int a, int b) { return end_when_allowed(100 * a + b); })
                 .gather()
                 .sink_to_vector();
  first.emit(1);
  std::atomic<int> emitted{0};
  Emitter emitter([&] {
    for (; emitted < 100; ++emitted) second.emit(emitted);
  });
  ASSERT_TRUE(becomes_true([&] { return waiting_to_end >= 4; }));
  EXPECT_LE(settled(emitted, 3), 12);
  emitter.join();
  first.drain();
  second.drain();
  EXPECT_EQ(out.values().size(), 100u);
}

TEST_F(BackPressure, AlsoLimitsLargeResults) {
  Stream<int> source;
  std::atomic<int> begun{0};
  static std::atomic<int>* counter;
  counter = &begun;
  std::atomic<bool> first_is_out{false};
  may_end = true;
  source.scatter(client, {.max_in_flight_bytes = 10 << 20})
      .map([](int x) {
        ++*counter;
        while (!may_end && x % 100 == 0) std::this_thread::sleep_for(1ms);
        return std::string(1 << 20, 'x');
      })
      .gather()
      .sink([&](const std::string&) { first_is_out = true; });
  for (int x = 0; x < 50; ++x) source.emit(x);  // so that the stream learns the size of the results
  ASSERT_TRUE(becomes_true([&] { return first_is_out.load(); }));
  source.drain();
  may_end = false;
  const int before = begun;
  Emitter emitter([&] {
    for (int x = 100; x < 200; ++x) source.emit(x);
  });
  EXPECT_LE(settled(begun, before + 1) - before, 10);
  emitter.join();
  source.drain();
  EXPECT_EQ(begun, 150);
}

TEST_F(BackPressure, AStreamForOneWorkerDoesNotExceedItsQueue) {
  Stream<int> source;
  auto out = source.scatter(client, {.max_in_flight = 100'000})
                 .map(end_when_allowed)
                 .with({.batch = 1, .worker = client.list_workers().front().name})
                 .gather()
                 .sink_to_vector();
  std::atomic<int> emitted{0};
  Emitter emitter([&] {
    for (; emitted < 3000; ++emitted) source.emit(emitted);
  });
  EXPECT_EQ(settled(emitted, 2048), 2048);
  emitter.join();
  source.drain();
  EXPECT_EQ(out.values().size(), 3000u);
}

// ---- elements that come back in a cycle do not wait ----------------------------------------------

int one_less(int x) { return x - 1; }
std::vector<int> two_less_one(int x) { return {x - 1, x - 1}; }

TEST_F(BackPressure, ACycleThroughTwoScattersAndABufferDoesNotBlock) {
  Stream<int> source;
  std::atomic<int> seen{0};
  auto back = source.scatter(client, {.max_in_flight = 2})
                  .map(one_less)
                  .gather()
                  .buffer(2)
                  .scatter(client, {.max_in_flight = 2})
                  .map(one_less)
                  .gather()
                  .map([&](int x) { return ++seen, x; })
                  .filter([](int x) { return x > 0; });
  back.connect(source);
  for (int i = 0; i < 200; ++i) source.emit(20);
  source.drain();
  EXPECT_EQ(seen, 200 * 10);
}

TEST_F(BackPressure, ACycleThroughAUnionAndAFlattenDoesNotBlock) {
  Stream<int> seeds, found;
  std::atomic<int> seen{0};
  auto links = seeds.scatter(client, {.max_in_flight = 2})
                   .union_with(found.scatter(client, {.max_in_flight = 2}))
                   .map(two_less_one)
                   .flatten()
                   .gather()
                   .map([&](int x) { return ++seen, x; })
                   .filter([](int x) { return x > 0; });
  links.connect(found);
  for (int i = 0; i < 20; ++i) seeds.emit(6);
  seeds.drain();
  found.drain();
  EXPECT_EQ(seen, 20 * (2 + 4 + 8 + 16 + 32 + 64));
}

TEST_F(BackPressure, ACycleThroughAJoinDoesNotBlock) {
  Stream<int> source, found;
  std::atomic<int> seen{0};
  auto back = source.scatter(client, {.max_in_flight = 2})
                  .combine_latest(found.scatter(client, {.max_in_flight = 2}))
                  .starmap([](int, int x) { return x - 1; })
                  .gather()
                  .map([&](int x) { return ++seen, x; })
                  .filter([](int x) { return x > 0; });
  back.connect(found);
  source.emit(0);
  source.drain();
  for (int i = 0; i < 50; ++i) found.emit(10);
  found.drain();
  EXPECT_EQ(seen, 50 * 10);
}

// The graph has no edge for the elements that a sink emits into another stream.
TEST_F(BackPressure, ASinkMayEmit) {
  Stream<int> source, other;
  source.scatter(client, {.max_in_flight = 4}).map(one_less).gather().sink([&](int x) { other.emit(x); });
  auto out = other.scatter(client, {.max_in_flight = 1}).map(one_less).gather().sink_to_vector();
  for (int i = 0; i < 500; ++i) source.emit(i);
  source.drain();
  other.drain();
  EXPECT_EQ(out.values().size(), 500u);
}

// More plans than a scheduler stores at the same time.
TEST_F(BackPressure, OneFunctionMayHaveDifferentCapturesInEachCall) {
  constexpr int kCalls = 110'000;
  std::vector<Future<int>> futures;
  for (int x = 0; x < kCalls; ++x) futures.push_back(client.submit([x] { return x; }));
  for (int x = 0; x < kCalls; ++x) ASSERT_EQ(futures[x].get(), x);
  // The client still works.
  EXPECT_EQ(client.submit([x = 1] { return x; }).get(), 1);
}

}  // namespace
}  // namespace penstock
