// A thread that waits for a future reads the client's connection: see client/driver_waits.cpp.
#include <gmock/gmock.h>

#include <atomic>
#include <future>
#include <memory>
#include <thread>
#include <vector>

#include "tests/client/becomes_true.hpp"
#include "tests/client/door.hpp"
#include "tests/client/local_cluster_case.hpp"

namespace penstock::waiting_reader_tests {
namespace {

int twice(int x) { return 2 * x; }

struct WaitingReader : LocalClusterCase {
  // After this series, the poller's own thread expects the test's thread to come back.
  void make_round_trips() const {
    for (int i = 0; i < 200; ++i) EXPECT_EQ(client.submit(twice, i).get(), 2 * i);
  }
};

TEST_F(WaitingReader, SettlesItsOwnFuture) {
  if (std::thread::hardware_concurrency() >= 16) GTEST_SKIP() << "the scheduler has several threads";
  const auto count = std::make_shared<std::atomic<int>>();
  EXPECT_TRUE(becomes_true([&] {
    const Future<int> future = client.submit(twice, 1);
    const auto is_waiting = std::make_shared<std::atomic<bool>>();
    future.cell_pointer()->watch([count, is_waiting, waiter = std::this_thread::get_id()] {
      *count += std::this_thread::get_id() == waiter && *is_waiting ? 1 : 0;
    });
    *is_waiting = true;
    future.wait();
    return *count > 0;
  }));
}

TEST_F(WaitingReader, LeavesNoTaskStuckWhenItDoesNotComeBack) {
  make_round_trips();
  const Future<int> unattended = client.submit(twice, 4);
  EXPECT_TRUE(becomes_true([&] { return unattended.status() != FutureStatus::kPending; }));
}

TEST_F(WaitingReader, ReturnsWhenAnotherThreadCancelsItsTask) {
  const Door door;
  make_round_trips();
  const Future<int> held = client.submit(when_open, 1, door.name());
  const std::jthread other([&] {
    EXPECT_TRUE(door.is_reached());
    held.cancel();
  });
  EXPECT_THROW(held.get(), TaskCancelled);
  door.open();
}

TEST(WaitingReaderOfItsOwnClient, DoesNotKeepItOpen) {
  const Door door;
  Client client = Client::local({.workers = 1, .dashboard = false});
  const Future<int> held = client.submit(when_open, 1, door.name());
  const std::jthread other([&] {
    EXPECT_TRUE(door.is_reached());
    client = Client();
  });
  EXPECT_THROW(held.get(), TaskCancelled);
}

TEST_F(WaitingReader, ServesOtherWaitingThreadsAndAStream) {
  const auto results = scattered.map(twice).gather().sink_to_vector();
  std::vector<std::jthread> threads(3);
  for (std::jthread& thread : threads) thread = std::jthread([this] { make_round_trips(); });
  for (int i = 0; i < 200; ++i) {
    source.emit(i);
    EXPECT_LE(wait_first(std::vector{client.submit(twice, i), client.submit(twice, i)}), 1U);
  }
  source.drain();
  EXPECT_EQ(results.values().size(), 200U);
}

}  // namespace
}  // namespace penstock::waiting_reader_tests
