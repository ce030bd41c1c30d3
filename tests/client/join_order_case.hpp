// The fixture for tests of the order at a join: two sources, and tasks that wait at a door.
#pragma once

#include <atomic>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "tests/client/door.hpp"
#include "tests/client/local_cluster_case.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::join_order {

using namespace std::chrono_literals;
using matchers::ElementsAre;
using Pair = std::tuple<int, int>;
using Pairs = std::vector<Pair>;

inline std::atomic<int> tasks_begun = 0;  // the workers are threads

inline int counted_at_door(int x, const std::string& door) {
  ++tasks_begun;
  return when_open(x, door);
}

inline Pairs each_with_itself(int count) {
  Pairs pairs;
  for (int x = 0; x < count; ++x) pairs.emplace_back(x, x);
  return pairs;
}

struct JoinOrder : testing::Test {
  JoinOrder() {
    tasks_begun = 0;
    client.wait_for_workers(1);
  }
  ~JoinOrder() override { door.open(); }

  DistributedStream<int> held(const DistributedStream<int>& numbers) const {
    return numbers.map(counted_at_door, door.name());
  }
  static void emit(const Stream<int>& source, int count) {
    for (int x = 0; x < count; ++x) source.emit(x);
  }
  // Returns when the source has emitted so many elements, or has had the time to emit far more.
  static int emitted_at_most(const std::atomic<int>& emitted, int least) {
    EXPECT_TRUE(becomes_true([&] { return emitted >= least; }));
    int before = 0;
    do {
      before = emitted;
      std::this_thread::sleep_for(50ms);
    } while (emitted != before);
    return before;
  }

  const Door door;
  const Client client =
      Client::local({.mode = Client::Workers::kThreads, .workers = 1, .threads = 4, .dashboard = false});
  const Stream<int> frames, darks;
  const CombineLatestOptions on_first{.emit_on = {0}}, on_second{.emit_on = {1}};
};

}  // namespace penstock::join_order
