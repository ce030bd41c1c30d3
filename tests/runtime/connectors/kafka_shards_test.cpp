// Tests the option `shard` of from_kafka().
#include <set>
#include <string>
#include <vector>

#include "penstock/event_time.hpp"
#include "penstock/persist.hpp"
#include "runtime/connectors/kafka/shards/share.hpp"
#include "tests/runtime/connectors/mock_kafka.hpp"
#include "tests/runtime/temp_folder.hpp"
#ifdef POSTGRES_SCRIPT
#include "tests/runtime/postgres/server.hpp"
#endif

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::HasSubstr;

struct KafkaShards : KafkaCase {
  using Values = std::multiset<std::string>;

  KafkaShards() { kafka.create("t", 5); }
  void TearDown() override { stop_all(); }

  Stream<KafkaMessage> source_of(Shard shard, const std::string& topic = "t") {
    KafkaSourceOptions given = options();
    given.config["fetch.wait.max.ms"] = "10";
    given.reconnect.on_notice = [this](std::string_view text) { notices.add(std::string(text)); };
    given.shard = shard;
    given.auto_offset_reset = offset_reset;
    Stream<KafkaMessage> source = from_kafka({topic}, given).named(topic);
    source.sink([this, shard](const KafkaMessage& message) {
      seen.add(std::to_string(std::size_t{shard.index}) + ":" + message.value);
    });
    running.push_back(source);
    return source;
  }
  void fill_each(int first) {
    for (int partition = 0; partition < 5; ++partition) kafka.fill("t", partition, 1, first + partition);
  }
  Values next(std::size_t count) {
    const auto all = seen.next(count);
    return {all.begin(), all.end()};
  }
  void stop_all() {
    for (const NodeHandle& source : std::exchange(running, {})) {
      source.stop();
      source.drain();
    }
  }

  std::string offset_reset = "earliest";
  TempFolder folder;
  Inbox<std::string> notices;
  std::vector<NodeHandle> running;
};

TEST_F(KafkaShards, DivideThePartitionsAndContinueAtTheCommitsOfOneGroup) {
  fill_each(0);
  for (const int index : {0, 1}) source_of({index, 2}).start();
  EXPECT_EQ(next(5), (Values{"0:0", "0:2", "0:4", "1:1", "1:3"}));
  EXPECT_THAT(notices.next(), HasSubstr("has no key"));
  stop_all();
  for (int partition = 0; partition < 5; ++partition) EXPECT_EQ(committed(partition), 1);
  fill_each(10);
  for (const int index : {0, 1, 2}) source_of({index, 3}).start();
  EXPECT_EQ(next(5), (Values{"0:10", "0:13", "1:11", "1:14", "2:12"}));
}

TEST_F(KafkaShards, ContinueAtTheirSnapshotAndRefuseAnotherCount) {
  fill_each(0);
  const auto first = source_of({1, 2});
  const Persistence state = first.persist(folder / "first", {.every = 1h});
  first.start();
  EXPECT_EQ(next(2), (Values{"1:1", "1:3"}));
  state.copy_to(folder / "second");
  fill_each(10);
  next(2);
  stop_all();
  EXPECT_EQ(committed(0), -1);
  for (const Shard other : {Shard{1, 3}, Shard{0, 2}, Shard{}}) {
    EXPECT_THAT([&] { source_of(other).persist(folder / "second"); },
                ::testing::ThrowsMessage<Error>(HasSubstr("shard")));
  }
  const auto second = source_of({1, 2});
  second.persist(folder / "second");
  second.start();
  EXPECT_EQ(next(2), (Values{"1:11", "1:13"}));
}

#ifdef POSTGRES_SCRIPT
TEST_F(KafkaShards, EqualCopiesReadTheShardsThatPersistHasTaken) {
  postgres_tests::Server server;
  server.start();
  fill_each(0);
  for (int copy = 0; copy < 2; ++copy) {
    const auto source = source_of({});
    const bool is_even = source.persist(server.address(), {.name = "billing", .shards = 2}).shard().index == 0;
    source.start();
    EXPECT_EQ(next(is_even ? 3 : 2), is_even ? (Values{"0:0", "0:2", "0:4"}) : (Values{"0:1", "0:3"}));
  }
  stop_all();
  EXPECT_EQ(seen.size(), 0U);
}
#endif

TEST_F(KafkaShards, TheWatermarkDoesNotWaitForThePartitionsOfOtherShards) {
  for (const int partition : {1, 3}) {
    kafka.fill("t", partition, 3, 0, 1000);
    kafka.fill("t", partition, 1, 0, 100'000);
  }
  Inbox<std::string> counts;
  const auto source = source_of({1, 2});
  source.event_time(&KafkaMessage::timestamp, {.max_delay = 1s}).tumbling(10s).count().sink([&](const auto& window) {
    counts.add(std::to_string(window.value));
  });
  source.start();
  EXPECT_EQ(counts.next(), "6");
  running.clear();
  source.close();
}

TEST_F(KafkaShards, WarnOfAShardWithoutPartitionsAndOfTopicsThatDoNotMatch) {
  source_of({5, 6}).start();
  EXPECT_THAT(notices.next(), HasSubstr("has 5 partitions, so shard 5 of 6 reads none"));
  kafka.create("other", 4);
  const auto both = source_of({0, 2}).merge(source_of({0, 2}, "other")).named("both");
  both.persist(folder / "state");
  both.start();
  EXPECT_THAT(notices.next(), HasSubstr("equal keys of both can be in different shards"));
}

TEST_F(KafkaShards, LatestReadsAllOfAFirstPartitionThatCameWhileTheProgramWasDown) {
  NEEDS_MOCK_KAFKA();
  MockKafka grown;  // the mock cannot add a partition
  grown.create("t", 6);
  grown.fill("t", 5, 2);
  const auto source_on = [this](const MockKafka& cluster) {
    KafkaSourceOptions given = group_options(cluster, thread);
    given.auto_offset_reset = "latest";
    given.reconnect.on_notice = [this](std::string_view text) { notices.add(std::string(text)); };
    given.shard = Shard{5, 6};
    Stream<KafkaMessage> source = from_kafka({"t"}, given).named("t");
    source.sink([this](const KafkaMessage& message) { seen.add(std::string(message.value)); });
    running.push_back(source);
    return source;
  };
  const auto first = source_on(kafka);
  const Persistence state = first.persist(folder / "first", {.every = 1h});
  first.start();
  EXPECT_THAT(notices.next(), HasSubstr("reads none"));
  state.copy_to(folder / "second");
  stop_all();
  const auto second = source_on(grown);
  second.persist(folder / "second");
  second.start();
  EXPECT_EQ(next(2), (Values{"0", "1"}));
  stop_all();
}

TEST_F(KafkaShards, LatestReadsAllOfAPartitionThatIsAddedDuringARunWithoutPersist) {
  NEEDS_REAL_KAFKA();
  offset_reset = "latest";
  source_of({5, 6}).start();
  EXPECT_THAT(notices.next(), HasSubstr("reads none"));
  kafka.grow("t", 6);
  kafka.fill("t", 5, 2);
  EXPECT_EQ(next(2), (Values{"5:0", "5:1"}));
}

TEST_F(KafkaShards, RefuseInvalidNumbersAndPatterns) {
  for (const Shard bad : {Shard{2, 2}, Shard{0, 0}, Shard{-1, 2}}) EXPECT_THROW(source_of(bad), Error);
  EXPECT_THAT([&] { source_of({0, 2}, "^t.*"); }, ::testing::ThrowsMessage<Error>(HasSubstr("list the topics")));
}

TEST(KafkaShare, WarnsOnceOfKeysInTwoPartitionsAlsoAmongVeryManyKeys) {
  kafka::Share share({0, 2});
  const auto warnings = [&share](const char* topic, std::int32_t partition) {
    int count = 0;
    for (int key = 0; key < 50'000; ++key)
      count += share.check_key({topic, partition}, {.key = std::to_string(key)}).empty() ? 0 : 1;
    return count;
  };
  EXPECT_EQ(warnings("t", 0) + warnings("t", 0) + warnings("other", 2), 0);
  EXPECT_EQ(warnings("t", 2), 1);
}

TEST(KafkaShare, WarnsOfAddedPartitionsOnlyIfKeysChangeTheirShard) {
  kafka::Share share({0, 4});
  for (const std::int32_t partitions : {4, 4, 12}) EXPECT_EQ(share.check_size("t", partitions), "");
  EXPECT_EQ(share.check_size("other", 8), "");
  EXPECT_THAT(share.check_size("t", 13), HasSubstr("13 partitions instead of 12"));
  EXPECT_EQ(share.check_size("t", 13), "");
}

}  // namespace
}  // namespace penstock
