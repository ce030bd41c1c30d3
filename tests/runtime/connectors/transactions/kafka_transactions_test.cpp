// Tests the calls of librdkafka. The mock keeps no marker, fences nobody, and shows aborted records.
#include "runtime/connectors/kafka/sink/transactions.hpp"

#include "runtime/connectors/kafka/sink_setup.hpp"
#include "tests/runtime/connectors/mock_kafka.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::testing {
namespace {

using ::testing::HasSubstr;

// The numbers of requests in Kafka's protocol.
constexpr std::int16_t kInitProducerId = 22;
constexpr std::int16_t kEndTransaction = 26;

struct KafkaTransactions : ::testing::Test {
  KafkaTransactions() { kafka.create("t", 1); }

  std::unique_ptr<kafka::Transactions> start(KafkaSinkOptions options = {}) {
    options.brokers = kafka.addresses();
    options.exactly_once = true;
    auto client = kafka::make_transactions(
        std::make_shared<detail::KafkaSinkSetup>(detail::KafkaSinkSetup{"t", std::move(options)}));
    init(*client);
    return client;
  }
  void init(kafka::Transactions& client) {
    client.init("name", [this] { return is_cancelled; });
  }

  MockKafka kafka;
  bool is_cancelled = false;
  const std::vector<detail::KafkaPayload> two = {{.value = "a"}, {.value = "b"}};
  const KafkaSinkOptions one_batch = {.brokers = "", .config = {{"linger.ms", "300"}, {"batch.num.messages", "2"}}};
};

TEST_F(KafkaTransactions, TheSinkWritesRecordsAfterASnapshot) {
  const persist_tests::InFolder folder;
  LoopThread thread;
  const auto records =
      from_iterable(std::vector<KafkaRecord>{{.key = "k", .value = "a"}, {.value = "b"}}, {.loop = thread}).named("in");
  records.pipe(to_kafka("t", {.brokers = kafka.addresses(), .exactly_once = true})).named("out");
  records.persist("state.db");
  EXPECT_EQ(run(records), 0);
  const auto messages = kafka.read("t", 0, 2);
  ASSERT_EQ(messages.size(), 2U);
  EXPECT_EQ(messages[0].key, "k");
  EXPECT_EQ(messages[1].value, "b");
}

TEST_F(KafkaTransactions, TheSinkNeedsPersist) {
  VirtualLoop loop;
  const Stream<std::string> in(loop);
  in.pipe(to_kafka("t", {.brokers = kafka.addresses(), .exactly_once = true}));
  EXPECT_THAT(persist_tests::refusal_of([&] { in.emit("a"); }), HasSubstr("persist()"));
  EXPECT_THAT(persist_tests::refusal_of([&] { in.drain(); }), HasSubstr("persist()"));
}

TEST_F(KafkaTransactions, ANameNeedsExactlyOnce) {
  EXPECT_THROW(to_kafka("t", {.brokers = kafka.addresses(), .transactional_id = "name"}), Error);
}

TEST_F(KafkaTransactions, ATransactionMayBeLargerThanTheQueue) {
  const std::vector<detail::KafkaPayload> many(150'000, {.value = "x"});
  const auto client = start({.brokers = "", .max_in_flight = 20'000});
  EXPECT_TRUE(client->send(many, false).records.empty());
  client->commit("marker");
  EXPECT_GE(kafka.end_of("t", 0), 150'000);
}

TEST_F(KafkaTransactions, RefusesLargeRecordsAndMissingPartitions) {
  const std::string large(2'000'000, 'x');
  const std::vector<detail::KafkaPayload> records = {{.value = "a"}, {.value = large}, {.value = "c", .partition = 7}};
  const auto refused = start()->send(records, false).records;
  EXPECT_EQ(refused.size(), 2U);
  EXPECT_FALSE(refused.contains(0));
}

TEST_F(KafkaTransactions, SplitsARefusedBatchUntilARecordIsAlone) {
  NEEDS_MOCK_KAFKA();
  for (const auto error : {RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE, RD_KAFKA_RESP_ERR_INVALID_RECORD}) {
    const auto client = start(one_batch);
    kafka.refuse_to_produce({error});
    const kafka::Rejection together = client->send(two, false);
    EXPECT_TRUE(together.wants_smaller_batches);
    EXPECT_TRUE(together.records.empty());
    init(*client);
    kafka.refuse_to_produce({error});
    const kafka::Rejection alone = client->send(two, true);
    EXPECT_EQ(alone.records.size(), 1U);
    EXPECT_TRUE(alone.records.contains(0));
  }
}

TEST_F(KafkaTransactions, AMissingPermissionIsNoOutage) {
  NEEDS_MOCK_KAFKA();
  kafka.refuse(kInitProducerId, RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED);
  EXPECT_THAT(persist_tests::refusal_of([&] { start(); }), HasSubstr("permissions"));
}

TEST_F(KafkaTransactions, AFencedClientCannotCommit) {
  const auto client = start();
  client->send(two, false);
  if (kafka.is_real()) {
    start();
  } else {
    kafka.refuse(kEndTransaction, RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH);
  }
  EXPECT_THROW(client->commit("marker"), kafka::Fenced);
}

TEST_F(KafkaTransactions, CancellingEndsTheWaitDuringAnOutage) {
  NEEDS_MOCK_KAFKA();
  const auto client = start();
  kafka.down();
  is_cancelled = true;
  EXPECT_THROW(client->send(two, false), Unavailable);
  EXPECT_THROW(init(*client), Unavailable);
}

TEST_F(KafkaTransactions, ANewClientReadsTheMarkerOfTheLastCommit) {
  NEEDS_REAL_KAFKA();
  const auto client = start();
  EXPECT_EQ(client->read_marker(), "");
  client->send(two, false);
  client->commit("first");
  client->send(two, false);
  EXPECT_EQ(start()->read_marker(), "first");
}

}  // namespace
}  // namespace penstock::testing
