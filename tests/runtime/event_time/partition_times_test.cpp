// Tests which time the watermark follows when a source suspends its partitions, as from_kafka() does when it stops.
#include "runtime/time/partition_times.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>

#include "penstock/sources/from_coroutine.hpp"

namespace penstock::detail {
namespace {

struct SuspendedPartitions : ::testing::Test {
  static asio::awaitable<void> emit_nothing(Emitter<int> /*out*/) { co_return; }
  static Source<int> source() { return from_coroutine<int>(emit_nothing, {.partitioned = true}); }

  SuspendedPartitions() {
    times->note(fast, 300);
    times->note(slow, 100);
  }
  void start_again() {
    list.add("fast");
    list.add("slow");
  }

  const Source<int> in = source();
  const Source<int> other = source();
  const Stream<int> both = in.union_with(other);
  const std::unique_ptr<PartitionTimes> times = PartitionTimes::before(*both.pin());
  Partitions& list = *in.pin()->as_source()->partitions();
  const std::uint64_t fast = list.add("fast");
  const std::uint64_t slow = list.add("slow");
};

TEST_F(SuspendedPartitions, KeepTheirTimesAndCountTheirElementsInFlight) {
  list.suspend_all();
  times->note(slow, 150);
  EXPECT_EQ(times->newest(), 150);
  start_again();
  times->note(slow, 400);
  EXPECT_EQ(times->newest(), 300);
}

TEST_F(SuspendedPartitions, AreNotIdleAfterTheNextStart) {
  times->find_idle({slow});
  times->find_idle({slow});
  ASSERT_EQ(times->newest(), 300);
  list.suspend_all();
  start_again();
  times->note(fast, 500);
  EXPECT_EQ(times->newest(), 100);
}

TEST_F(SuspendedPartitions, DoNotHoldBackARunningSource) {
  const std::uint64_t running = other.pin()->as_source()->partitions()->add("running");
  list.suspend_all();
  times->note(running, 200);
  EXPECT_EQ(times->newest(), 200);
  EXPECT_TRUE(times->are_all_among({running}));
}

TEST_F(SuspendedPartitions, LoseTheirTimesAndTheirElementsInFlightIfTheyAreRewound) {
  list.suspend_all();
  start_again();
  const std::uint64_t rewound = list.rewind(fast);
  times->note(fast, 350);
  times->note(slow, 400);
  EXPECT_EQ(times->newest(), kUntimed);
  times->note(rewound, 200);
  EXPECT_EQ(times->newest(), 200);
}

TEST_F(SuspendedPartitions, BeginWithoutATimeIfTheyWereRemoved) {
  list.suspend_all();
  list.remove_suspended();
  list.add("fast");
  times->note(list.add("slow"), 400);
  EXPECT_EQ(times->newest(), kUntimed);
  TimeReport report{.watermark = 100};
  times->report(report);
  EXPECT_EQ(report.partition, "fast");
  EXPECT_EQ(report.ahead_ns, 300U);
}

}  // namespace
}  // namespace penstock::detail
