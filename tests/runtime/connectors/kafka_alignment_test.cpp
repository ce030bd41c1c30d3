// Tests which partitions wait for others, and which commits show another copy, without a broker.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <random>
#include <vector>

#include "penstock/virtual_loop.hpp"
#include "runtime/connectors/kafka/offsets/commit_marks.hpp"
#include "runtime/connectors/kafka/partitions/read_ahead.hpp"

namespace penstock::kafka {
namespace {

using detail::Alignment;

struct Aligned : ::testing::Test {
  std::shared_ptr<detail::PartitionPace> add(std::int64_t time) {
    auto pace = list->pace_of(list->add("t"));
    pace->time = time;
    pace->has_backlog = true;
    return pace;
  }
  std::uint64_t turn_after(Duration time, const detail::PartitionPace& partition) {
    alignment.look(now += time, 1'000'000);
    return alignment.turn_of(partition);
  }

  std::shared_ptr<detail::Partitions> list = std::make_shared<detail::Partitions>();
  Alignment alignment{{list}};
  TimePoint now;
};

TEST_F(Aligned, APartitionWaitsOnlyWhileASlowerOneHasABacklog) {
  const auto slow = add(10);
  const auto fast = add(20);
  for (int i = 0; i < 5; ++i, ++slow->elements) EXPECT_EQ(turn_after(Alignment::kPatience, *fast), 0U);
  EXPECT_EQ(alignment.turn_of(*slow), Alignment::kTurn);
  slow->has_backlog = false;
  EXPECT_EQ(turn_after({}, *fast), Alignment::kTurn);
}

TEST_F(Aligned, TheTurnsGrowWhileTheSlowestPartitionIsStuck) {
  add(detail::kUntimed);
  const auto fast = add(20);
  for (const std::uint64_t factor : {2U, 4U, 8U}) {
    EXPECT_EQ(turn_after({}, *fast), 0U);
    EXPECT_EQ(turn_after(Alignment::kPatience, *fast), factor * Alignment::kTurn);
  }
}

TEST_F(Aligned, APartitionWhoseTimesAreInTheFutureDoesNotStarve) {
  add(10);
  EXPECT_EQ(turn_after({}, *add(INT64_MAX / 2)), Alignment::kTurn);
}

// The clock stands still, so no turn is forced. The time of a message is its offset.
TEST_F(Aligned, RandomFetchesAndRebalancesKeepTheOrderAndTheLimits) {
  constexpr std::int64_t kMessages = 3000;
  constexpr std::size_t kBytesOfMessage = 32;
  struct Model {
    std::shared_ptr<detail::PartitionPace> pace;
    std::int64_t fetched = 0;
    std::int64_t emitted = 0;
    bool is_paused = false;
  };
  VirtualLoop loop;
  for (unsigned seed = 0; seed < 10; ++seed) {
    std::mt19937 random(seed);
    std::map<PartitionKey, Model> all;
    ReadAhead ahead({list}, kBytesOfMessage * 16 * 100, *LoopRef(loop).get(),
                    [&](const PartitionKey& key, bool is_paused) {
                      EXPECT_NE(std::exchange(all[key].is_paused, is_paused), is_paused);
                    });
    for (int number = 0; number < 3; ++number) ahead.assign({"t", number}, all[{"t", number}].pace = add(0));
    const auto emit_run = [&] {
      std::optional<Fetched> fetched =
          ahead.release([most = 1 + random() % 400](const auto&) -> std::size_t { return most; }, false);
      if (!fetched) return false;
      Model& own = all[fetched->messages.partition()];
      while (fetched->messages.size() > 0) EXPECT_EQ(fetched->messages.pop().offset, own.emitted++) << seed;
      own.pace->time = own.emitted;
      own.pace->has_backlog = own.emitted < kMessages;
      for (const auto& [key, other] : all)
        EXPECT_LE(own.emitted - other.emitted, std::int64_t{Alignment::kTurn}) << seed;
      return true;
    };
    for (int step = 0; step < 1000 && list->has_backlog(); ++step) {
      const PartitionKey key{"t", static_cast<std::int32_t>(random() % 3)};
      Model& own = all[key];
      if (random() % 10 == 0) {
        ahead.revoke(key);
        own.fetched = own.emitted;
        ahead.assign(key, own.pace);
      }
      for (auto left = random() % 1000; left > 0 && !own.is_paused && own.fetched < kMessages; --left) {
        ahead.add(key, {.offset = own.fetched++});
        if (random() % 50 == 0) emit_run();
      }
      EXPECT_LE(ahead.size(), 300U) << seed;
      while (emit_run()) {
      }
    }
    ASSERT_FALSE(list->has_backlog()) << seed;
  }
}

TEST(KafkaReadAhead, AsksForNoMoreMessagesThanFillOneRun) {
  VirtualLoop loop;
  ReadAhead ahead({}, std::size_t{1} << 30, *LoopRef(loop).get(), [](const PartitionKey&, bool) {});
  const PartitionKey key{"t", 0};
  ahead.assign(key, nullptr);
  std::int64_t offset = 0;
  while (ahead.has_room() && offset < 2 * MessageRun::kLongest) ahead.add(key, {.offset = offset++});
  EXPECT_EQ(offset, MessageRun::kLongest);
  EXPECT_TRUE(ahead.release([](const auto&) -> std::size_t { return SIZE_MAX; }, true).has_value());
  EXPECT_EQ(ahead.size(), 0U);
  EXPECT_TRUE(ahead.has_room());
}

TEST(CommitMarks, OnlyACopyThatGoesOnCountsAfterATakeover) {
  const PartitionKey partition{"t", 0};
  const auto lease = std::make_shared<detail::Lease>();
  lease->renew(detail::Lease::now() + std::chrono::hours{1});
  OtherCopies copies("own ", lease);
  for (const char* mark : {"old 7", "own 1", "old 8", "old 8", "own 2", "other 1"})
    EXPECT_FALSE(copies.is_proof(partition, mark)) << mark;
  EXPECT_TRUE(copies.is_proof(partition, "other 2"));
  lease->lose("replaced");
  for (const char* mark : {"next 1", "next 2"}) EXPECT_FALSE(copies.is_proof(partition, mark));
}

}  // namespace
}  // namespace penstock::kafka
