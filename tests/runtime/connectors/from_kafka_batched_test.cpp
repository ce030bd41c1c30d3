// Tests from_kafka_batched().
#include <algorithm>
#include <map>

#include "tests/runtime/connectors/mock_kafka.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::Each;

struct FromKafkaBatched : KafkaCase {};

TEST_F(FromKafkaBatched, BatchesAreFullBeforeThePollIntervalHasPassed) {
  kafka.create("t", 1);
  // The mock sends these groups separately, so the first batch must wait for its further messages.
  kafka.fill("t", 0, 3);
  kafka.fill("t", 0, 27, 3);
  auto small = options();
  small.max_batch = 10;
  small.poll_interval = 1h;
  const auto source = from_kafka_batched({"t"}, small);
  Inbox<std::size_t> sizes;
  source.sink([&](const std::vector<KafkaMessage>& batch) -> asio::awaitable<void> {
    for (const auto& message : batch) seen.add(message.value);
    sizes.add(batch.size());
    if (sizes.size() == 2) co_await valve.pass();
  });
  source.start();
  ASSERT_TRUE(eventually([&] { return sizes.size() == 2 && committed() == 10; }));
  EXPECT_TRUE(stays([&] { return sizes.size() == 2 && committed() == 10; }));
  valve.open();
  ASSERT_TRUE(eventually([&] { return committed() == 30; }));
  EXPECT_EQ(seen.values(), numbers(0, 30));
  EXPECT_THAT(sizes.values(), Each(10u));
  source.stop();
  source.drain();
}

TEST_F(FromKafkaBatched, AnIncompleteBatchGoesOutAfterThePollInterval) {
  kafka.create("t", 1);
  kafka.fill("t", 0, 25);
  auto small = options();
  small.max_batch = 10;
  const auto source = from_kafka_batched({"t"}, small);
  source.sink([&](const std::vector<KafkaMessage>& batch) {
    EXPECT_LE(batch.size(), 10u);
    for (const auto& message : batch) seen.add(message.value);
  });
  source.start();
  EXPECT_TRUE(eventually([&] { return committed() == 25; }));
  EXPECT_EQ(seen.values(), numbers(0, 25));
  source.stop();
  source.drain();
}

TEST_F(FromKafkaBatched, ABatchThatUsesUpMaxOutstandingGoesOut) {
  kafka.create("t", 1);
  kafka.fill("t", 0, 30);
  auto tight = options();
  tight.max_batch = tight.max_outstanding = 10;
  tight.poll_interval = 1h;
  const auto source = from_kafka_batched({"t"}, tight);
  // The partition keeps every first batch until the second one arrives, so half of the room stays in use.
  source.partition(2).sink([](const auto&) {});
  source.sink([&](const std::vector<KafkaMessage>& batch) { seen.add(std::to_string(batch.size())); });
  source.start();
  ASSERT_TRUE(eventually([&] { return seen.size() == 1; }));
  EXPECT_TRUE(stays([&] { return seen.size() == 1; })) << "there is no room until the first batch is done";
  source.stop();
  source.drain();
}

TEST_F(FromKafkaBatched, CommitsOfEachPartitionTheBatchesThatAreDone) {
  constexpr int kPartitions = 3;
  kafka.create("t", kPartitions);
  // Writes small groups of messages, so that batches contain messages of several partitions.
  for (int x = 0; x < 200; x += 20) {
    for (int partition = 0; partition < kPartitions; ++partition) kafka.fill("t", partition, 20, x);
  }
  auto small = options();
  small.max_batch = 70;  // no divisor of 200, because a real broker sends each partition in one piece
  const auto source = from_kafka_batched({"t"}, small);
  Inbox<std::vector<KafkaMessage>> batches;
  source.sink([&](const std::vector<KafkaMessage>& batch) -> asio::awaitable<void> {
    batches.add(batch);
    if (batches.size() == 4) co_await valve.pass();
  });
  source.start();
  ASSERT_TRUE(eventually([&] { return valve.arrived() == 1; }));
  std::map<int, std::int64_t> done;  // for each partition, the number of messages in the first three batches
  const auto begun = batches.values();
  for (int i = 0; i < 3; ++i) {
    for (const auto& message : begun[i]) ++done[message.partition];
  }
  const auto is_committed = [&] {
    return std::ranges::all_of(done, [&](const auto& each) { return committed(each.first) == each.second; });
  };
  EXPECT_TRUE(eventually(is_committed));
  EXPECT_TRUE(stays(is_committed)) << "nothing of the fourth batch is committed";
  valve.open();
  for (int partition = 0; partition < kPartitions; ++partition) {
    EXPECT_TRUE(eventually([&] { return committed(partition) == 200; }));
  }
  std::map<int, std::vector<std::string>> values;
  bool mixed = false;
  for (const auto& batch : batches.values()) {
    for (const auto& message : batch) {
      values[message.partition].push_back(message.value);
      mixed = mixed || message.partition != batch.front().partition;
    }
  }
  for (int partition = 0; partition < kPartitions; ++partition) EXPECT_EQ(values[partition], numbers(0, 200));
  EXPECT_TRUE(mixed) << "no batch had several partitions, so the test checked nothing";
  source.stop();
  source.drain();
}

TEST_F(FromKafkaBatched, ABatchThatFailedCountsAsDoneInAllOfItsPartitions) {
  kafka.create("t", 2);
  kafka.fill("t", 0, 30);
  kafka.fill("t", 1, 30);
  auto small = options();
  small.max_batch = 10;
  const auto source = from_kafka_batched({"t"}, small);
  Inbox<std::string> errors;
  source.set_error_handler([&](std::exception_ptr error) { errors.add(what(error)); });
  source.sink([&](const std::vector<KafkaMessage>& batch) {
    for (const auto& message : batch) {
      if (message.value == "15") throw std::runtime_error("bad batch");
    }
  });
  source.start();
  EXPECT_TRUE(eventually([&] { return committed(0) == 30 && committed(1) == 30; }));
  EXPECT_THAT(errors.values(), Each(::testing::HasSubstr("bad batch")));
  EXPECT_GE(errors.size(), 1u);
  source.stop();
  EXPECT_THROW(source.drain(), std::runtime_error);
}

TEST_F(FromKafkaBatched, StopCommitsTheBatchInTheSinkWhenItIsDone) {
  kafka.create("t", 1);
  kafka.fill("t", 0, 30);
  auto small = options();
  small.close_timeout = 1h;
  small.max_batch = 10;
  small.poll_interval = 1h;
  const auto source = from_kafka_batched({"t"}, small);
  source.sink([&](const std::vector<KafkaMessage>& batch) -> asio::awaitable<void> {
    for (const auto& message : batch) seen.add(message.value);
    if (seen.size() == 20) co_await valve.pass();
  });
  source.start();
  ASSERT_TRUE(eventually([&] { return valve.arrived() == 1; }));
  source.stop();
  EXPECT_TRUE(eventually([&] { return committed() == 10; }));
  valve.open();
  source.drain();
  EXPECT_EQ(committed(), 20);
  source.start();
  EXPECT_TRUE(eventually([&] { return committed() == 30; }));
  EXPECT_EQ(seen.values(), numbers(0, 30));
  source.stop();
  source.drain();
}

}  // namespace
}  // namespace penstock
