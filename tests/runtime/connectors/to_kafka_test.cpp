// Tests to_kafka().
#include "penstock/connectors/to_kafka.hpp"

#include "runtime/connectors/kafka/sink/purge_timeout.hpp"
#include "tests/runtime/connectors/mock_kafka.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::HasSubstr;
using ::testing::SizeIs;

struct ToKafkaTest : KafkaCase {
  ToKafkaTest() { kafka.create("t", 1); }
  KafkaSinkOptions options() {
    return {.brokers = kafka.addresses(), .reconnect = {.on_notice = [](auto) {}}};
  }
  std::vector<std::string> arrived(std::size_t n) {
    std::vector<std::string> values;
    for (const auto& message : kafka.read("t", 0, n)) values.push_back(message.value);
    return values;
  }

  Stream<std::string> source{LoopRef(thread)};
};

TEST_F(ToKafkaTest, WritesInOrderAndTheEndWaitsForAll) {
  source.pipe(to_kafka("t", options()));
  for (int x = 0; x < 1000; ++x) source.emit(std::to_string(x));
  source.close();
  EXPECT_EQ(arrived(1000), numbers(0, 1000));
}

TEST_F(ToKafkaTest, RecordsHaveKeysHeadersPartitionsAndNulls) {
  kafka.create("many", 8);
  Stream<KafkaRecord> records(thread);
  records.pipe(to_kafka("many", options()));
  records.emit({.key = "k", .value = "v", .partition = 3, .headers = {{"trace", "1"}, {"none", {}}}});
  records.emit({.key = "", .partition = 3, .tombstone = true});
  records.emit({.value = "", .partition = 3});
  records.drain();
  const auto got = kafka.read("many", 3, 3);
  ASSERT_THAT(got, SizeIs(3));
  EXPECT_EQ(got[0].key, "k");
  EXPECT_EQ(got[0].value, "v");
  EXPECT_THAT(got[0].headers, ElementsAre(KafkaHeader{"trace", "1"}, KafkaHeader{"none", {}}));
  const auto age = std::chrono::system_clock::now() - got[0].timestamp;
  EXPECT_LT(std::chrono::abs(age), 1min);
  EXPECT_EQ(got[1].key, "");
  EXPECT_TRUE(got[1].tombstone);
  EXPECT_EQ(got[2].key, std::nullopt);
  EXPECT_FALSE(got[2].tombstone);
  EXPECT_EQ(got[2].value, "");
}

TEST_F(ToKafkaTest, TheEmptyKeyHasOnePartitionAndOtherKeysHaveThoseOfLibrdkafka) {
  kafka.create("many", 6);
  Stream<KafkaRecord> records(thread);
  KafkaSinkOptions without_stickiness = options();
  without_stickiness.config["sticky.partitioning.linger.ms"] = "0";
  records.pipe(to_kafka("many", without_stickiness));
  records.pipe(to_kafka("many", options()));
  for (int x = 0; x < 20; ++x) records.emit({.key = "", .value = "v"});
  records.emit({.key = "a", .value = "v"});  // Its CRC-32 is 3904355907.
  records.drain();
  EXPECT_THAT(kafka.read("many", 0, 40), SizeIs(40));
  EXPECT_THAT(kafka.read("many", 3, 2), SizeIs(2));
}

TEST_F(ToKafkaTest, WritesARecordOfTheSizeThatBrokersAcceptByDefault) {
  source.pipe(to_kafka("t", options()));
  source.emit(std::string(1'048'000, 'x'));
  source.drain();
  EXPECT_THAT(arrived(1), ElementsAre(SizeIs(1'048'000)));
}

TEST_F(ToKafkaTest, TheTimestampZeroDoesNotBecomeThePresentTime) {
  const std::chrono::system_clock::time_point zero;
  Stream<KafkaRecord> records(thread);
  records.pipe(to_kafka("t", options()));
  records.emit({.value = "v", .timestamp = zero});
  records.emit({.value = "v", .timestamp = zero + 5s});
  records.drain();
  const auto got = kafka.read("t", 0, 2);
  EXPECT_EQ(got.at(0).timestamp, zero);
  EXPECT_EQ(got.at(1).timestamp, zero + 5s);
}

TEST_F(ToKafkaTest, OneKeyStaysInOnePartition) {
  kafka.create("many", 8);
  Stream<KafkaRecord> records(thread);
  records.pipe(to_kafka("many", options()));
  const auto back = from_kafka({"many"}, KafkaCase::options());
  Inbox<KafkaMessage> messages;
  back.sink([&](const KafkaMessage& message) { messages.add(message); });
  back.start();
  for (int x = 0; x < 400; ++x) records.emit({.key = std::to_string(x % 20), .value = std::to_string(x)});
  records.drain();
  ASSERT_TRUE(eventually([&] { return messages.size() == 400; }));
  std::map<std::string, std::pair<int, int>> last;  // for each key: the partition and the last number
  for (const auto& message : messages.values()) {
    const int number = std::stoi(message.value);
    EXPECT_EQ(*message.key, std::to_string(number % 20));
    const auto [known, is_new] = last.try_emplace(*message.key, message.partition, number);
    if (is_new) continue;
    EXPECT_EQ(known->second.first, message.partition);
    EXPECT_LT(known->second.second, number);
    known->second.second = number;
  }
  EXPECT_THAT(last, SizeIs(20));
  back.stop();
  back.drain();
}

// The mock does not check the sequence numbers of this producer, so only one batch may be in flight.
TEST_F(ToKafkaTest, ABrokenConnectionNeitherDuplicatesNorReordersRecords) {
  NEEDS_MOCK_KAFKA();
  KafkaSinkOptions whole_batches = options();
  whole_batches.config = {{"batch.num.messages", "500"}, {"linger.ms", "240000"}};
  source.pipe(to_kafka("t", whole_batches));
  // The first two batches fail at first. A duplicate of either would displace the third.
  for (int x = 0; x < 1500; ++x) {
    if (x == 0 || x == 500) {
      kafka.refuse_to_produce({RD_KAFKA_RESP_ERR__TRANSPORT, RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION,
                               RD_KAFKA_RESP_ERR__TRANSPORT, RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS});
    }
    source.emit(std::to_string(x));
    if (x % 500 == 499) source.drain();
  }
  EXPECT_EQ(arrived(1500), numbers(0, 1500));
}

// The mock stores a batch although it has refused the one before it. A real broker does that for a new producer, and
// after the topic was created again. The parameters are the numbers of records that the sink, and then another
// producer, have stored before the refusal.
struct RefusedKafkaBatch : ToKafkaTest, ::testing::WithParamInterface<std::pair<int, int>> {};
INSTANTIATE_TEST_SUITE_P(AfterRecords, RefusedKafkaBatch,
                         ::testing::Values(std::pair(0, 0), std::pair(5, 0), std::pair(2, 3)));

TEST_P(RefusedKafkaBatch, IsNotLostIfTheNextOneIsStored) {
  NEEDS_MOCK_KAFKA();
  KafkaSinkOptions single_records = options();
  single_records.config = {{"batch.num.messages", "1"}};
  const auto has_notice = std::make_shared<std::atomic<bool>>(false);
  single_records.reconnect.on_notice = [has_notice](std::string_view text) {
    if (text.find("they are out of order") != std::string_view::npos) *has_notice = true;
  };
  source.pipe(to_kafka("t", single_records));
  int count = 0;
  const auto store = [&](int records) {
    for (int i = 0; i < records; ++i) source.emit(std::to_string(count++));
    source.drain();
  };
  const auto [own, foreign] = GetParam();
  store(own);
  if (foreign > 0) kafka.fill("t", 0, foreign, count);
  count += foreign;
  kafka.answer_after(100ms);
  kafka.refuse_to_produce({RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS});
  store(3);
  kafka.answer_after(0ms);
  store(1);  // A duplicate would displace this record.
  auto values = arrived(static_cast<std::size_t>(count));
  // On a busy machine, the refusal may come before the second batch has left.
  EXPECT_TRUE(*has_notice || std::ranges::is_sorted(values));
  std::ranges::sort(values);
  EXPECT_EQ(values, numbers(0, count));
}

TEST_F(ToKafkaTest, RefusedElementsBecomeDeadLettersAndTheOthersArrive) {
  NEEDS_MOCK_KAFKA();
  Stream<Failure> errors(thread);
  Inbox<std::string> failed;
  errors.sink(
      [&](const Failure& failure) { failed.add(std::any_cast<std::string>(failure.element) + ": " + failure.text()); });
  source.pipe(to_kafka("t", options())).on_error(ErrorPolicy::dead_letter(errors));
  kafka.refuse_to_produce({RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE});
  source.emit("refused");
  source.drain();
  ASSERT_THAT(failed.values(), ElementsAre(HasSubstr("refused: to_kafka(\"t\"): ")));
  source.emit("arrives");
  source.drain();
  EXPECT_THAT(arrived(1), ElementsAre("arrives"));
}

TEST_F(ToKafkaTest, ErrorsOfRefusedElementsAreThrownByDefault) {
  NEEDS_MOCK_KAFKA();
  source.pipe(to_kafka("t", options()));
  kafka.refuse_to_produce({RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE});
  source.emit("refused");
  EXPECT_THROW(source.drain(), Error);
}

TEST_F(ToKafkaTest, RetrySendsItAgain) {
  NEEDS_MOCK_KAFKA();
  source.pipe(to_kafka("t", options())).on_error(ErrorPolicy::retry(3, 10ms));
  kafka.refuse_to_produce({RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE, RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE});
  source.emit("again");
  source.drain();
  EXPECT_THAT(arrived(1), ElementsAre("again"));
}

TEST_F(ToKafkaTest, ATooLargeElementFailsAlone) {
  auto small = options();
  small.config = {{"message.max.bytes", "2000"}};
  source.pipe(to_kafka("t", small)).on_error(ErrorPolicy::skip());
  source.emit("before");
  source.emit(std::string(100'000, 'x'));
  source.emit("behind");
  source.drain();
  EXPECT_THAT(arrived(2), ElementsAre("before", "behind"));
}

TEST_F(ToKafkaTest, RecordsKeepTheirTimestamp) {
  Stream<KafkaRecord> records(thread);
  records.pipe(to_kafka("t", options()));
  const auto then = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now() - 1h);
  records.emit({.value = "v", .timestamp = then});
  records.drain();
  EXPECT_EQ(kafka.read("t", 0, 1).at(0).timestamp, then);
}

// The tenth element completes the batch.
const std::map<std::string, std::string> kBatchesOfTen = {{"batch.num.messages", "10"}, {"linger.ms", "2000"}};

TEST_F(ToKafkaTest, ABatchThatIsTooLargeIsSentAgainInSmallerOnes) {
  NEEDS_MOCK_KAFKA();
  auto batched = options();
  batched.config = kBatchesOfTen;
  source.pipe(to_kafka("t", batched));
  kafka.refuse_to_produce({RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE});
  for (int x = 0; x < 10; ++x) source.emit(std::to_string(x));
  source.drain();
  EXPECT_EQ(arrived(10), numbers(0, 10));
}

TEST_F(ToKafkaTest, OnlyTheInvalidRecordOfABatchFails) {
  NEEDS_MOCK_KAFKA();
  auto batched = options();
  batched.config = kBatchesOfTen;
  batched.config["max.in.flight"] = "1";
  Stream<Failure> errors(thread);
  errors.sink([&](const Failure& failure) { seen.add(std::any_cast<std::string>(failure.element)); });
  source.pipe(to_kafka("t", batched)).on_error(ErrorPolicy::dead_letter(errors));
  kafka.refuse_to_produce({RD_KAFKA_RESP_ERR_INVALID_RECORD, RD_KAFKA_RESP_ERR_INVALID_RECORD});
  for (int x = 0; x < 10; ++x) source.emit(std::to_string(x));
  source.drain();
  for (int x = 10; x < 20; ++x) source.emit(std::to_string(x));
  source.drain();
  EXPECT_THAT(seen.values(), ElementsAre("0"));
  EXPECT_EQ(arrived(19), numbers(1, 20));
}

TEST_F(ToKafkaTest, AMissingPermissionIsNotSkipped) {
  NEEDS_MOCK_KAFKA();
  source.pipe(to_kafka("t", options())).on_error(ErrorPolicy::skip());
  kafka.refuse_to_produce({RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED});
  source.emit("refused");
  EXPECT_THROW(source.drain(), Unavailable);
}

TEST_F(ToKafkaTest, ARefusedLoginIsReportedAndElementsWaitUntilTheStreamIsClosed) {
  NEEDS_MOCK_KAFKA();  // which refuses every login
  auto wrong = options();
  wrong.config = {{"security.protocol", "sasl_plaintext"},
                  {"sasl.mechanism", "SCRAM-SHA-256"},
                  {"sasl.username", "u"},
                  {"sasl.password", "wrong"}};
  Inbox<std::string> notices;
  wrong.reconnect.on_notice = [&](std::string_view text) { notices.add(std::string(text)); };
  source.pipe(to_kafka("t", wrong)).on_error(ErrorPolicy::skip());
  source.set_error_handler([&](std::exception_ptr error) { seen.add(what(error)); });
  Inbox<bool> done;
  source.emit("waits", Token::with_result(done.note()));
  EXPECT_THAT(seen.next(), HasSubstr("the login was refused"));
  EXPECT_TRUE(stays([&] { return done.size() == 0; }));
  EXPECT_THROW(source.close(), Unavailable);
  EXPECT_FALSE(done.next());
  for (const auto& notice : notices.values()) EXPECT_THAT(notice, ::testing::Not(HasSubstr("answers again")));
}

TEST_F(ToKafkaTest, AFatalErrorOfItsIdempotenceIsNotTheEndOfTheSink) {
  NEEDS_MOCK_KAFKA();
  source.pipe(to_kafka("t", options())).on_error(ErrorPolicy::retry(5, 10ms));
  source.emit("0");
  source.drain();
  kafka.refuse_to_produce({RD_KAFKA_RESP_ERR_OUT_OF_ORDER_SEQUENCE_NUMBER});
  source.emit("1");
  source.drain();
  source.emit("2");
  source.drain();
  EXPECT_THAT(arrived(3), ElementsAre("0", "1", "2"));
}

TEST_F(ToKafkaTest, EmitWaitsAtTheInFlightLimitUntilTheBrokerIsBack) {
  NEEDS_MOCK_KAFKA();
  auto narrow = options();
  narrow.max_in_flight = 10;
  narrow.reconnect.longest_pause = 300ms;
  source.pipe(to_kafka("t", narrow));
  source.emit("0");
  source.drain();
  kafka.down();
  std::atomic<int> emitted{1};
  std::thread emitter([&] {
    for (int x = 1; x < 30; ++x) {
      source.emit(std::to_string(x));
      ++emitted;
    }
  });
  EXPECT_TRUE(eventually([&] { return emitted == 11; }));
  EXPECT_TRUE(stays([&] { return emitted == 11; }));
  kafka.up();
  emitter.join();
  source.drain();
  EXPECT_EQ(arrived(30), numbers(0, 30));
}

TEST_F(ToKafkaTest, ElementsFailIfTheBrokerStaysAway) {
  NEEDS_MOCK_KAFKA();
  auto impatient = options();
  impatient.config = {{"message.timeout.ms", "500"}};
  source.pipe(to_kafka("t", impatient));
  kafka.down();
  source.emit("lost");
  try {
    source.drain();
    FAIL() << "it arrived in no partition";
  } catch (const Error& error) {
    EXPECT_THAT(error.what(), HasSubstr("to_kafka(\"t\")"));
  }
}

TEST_F(ToKafkaTest, TheEndWaitsForABrokerThatStaysAwayUntilItsElementsHaveFailed) {
  NEEDS_MOCK_KAFKA();
  auto impatient = options();
  impatient.config = {{"message.timeout.ms", "1000"}};
  source.pipe(to_kafka("t", impatient));
  kafka.down();
  std::atomic<int> released{0};
  for (int x = 0; x < 3; ++x) source.emit(std::to_string(x), Token([&] { ++released; }));
  EXPECT_EQ(released, 0);
  EXPECT_THROW(source.close(), Error);
  EXPECT_TRUE(eventually([&] { return released == 3; }));
}

TEST_F(ToKafkaTest, DestroyedItDoesNotWaitForABrokerThatDoesNotAnswer) {
  NEEDS_MOCK_KAFKA();
  auto sink = source.pipe(to_kafka("t", options()));
  source.emit("0");
  source.drain();
  kafka.answer_after(10min);
  std::atomic<int> released{0};
  for (int x = 0; x < 10; ++x) source.emit("lost", Token([&] { ++released; }));
  EXPECT_TRUE(stays([&] { return released == 0; }));
  const auto usual = penstock::kafka::purge_timeout.exchange(1h);
  sink.destroy();
  EXPECT_TRUE(eventually([&] { return released == 10; }));
  penstock::kafka::purge_timeout = usual;
}

TEST_F(ToKafkaTest, ADestroyedGraphReleasesItsElementsInFlight) {
  NEEDS_MOCK_KAFKA();
  kafka.down();
  std::atomic<int> released{0};
  {
    Stream<std::string> dropped(thread);
    dropped.pipe(to_kafka("t", options()));
    for (int x = 0; x < 100; ++x) dropped.emit(std::to_string(x), Token([&] { ++released; }));
    EXPECT_EQ(released, 0);
  }
  EXPECT_TRUE(eventually([&] { return released == 100; }));
}

TEST_F(ToKafkaTest, AnIoContextRunsOutOfWorkWhenAllHasArrived) {
  asio::io_context io;
  Stream<std::string> here(io);
  here.pipe(to_kafka("t", options()));
  Outcome closed;
  for (int x = 0; x < 10; ++x) here.async_emit(std::to_string(x), asio::detached);
  here.async_close(closed.token());
  io.run_for(kDeadline);
  EXPECT_TRUE(io.stopped());
  EXPECT_TRUE(closed.done());
  EXPECT_EQ(arrived(10), numbers(0, 10));
}

TEST_F(ToKafkaTest, RefusesBadOptionsWithTheirNames) {
  const auto refused = [&](auto change, const std::string& topic = "t") -> std::string {
    auto bad = options();
    change(bad);
    try {
      to_kafka(topic, bad);
    } catch (const Error& error) {
      return error.what();
    }
    return "taken";
  };
  EXPECT_THAT(refused([](auto& o) { o.config = {{"no.such.key", "1"}}; }), HasSubstr("no.such.key"));
  EXPECT_THAT(refused([](auto& o) { o.config = {{"acks", "1"}}; }), HasSubstr("acks"));
  EXPECT_EQ(refused([](auto& o) { o.config = {{"acks", "1"}, {"enable.idempotence", "false"}}; }), "taken");
  EXPECT_THAT(refused([](auto& o) { o.config = {{"transactional.id", "x"}}; }), HasSubstr("transactional.id"));
  EXPECT_THAT(refused([](auto& o) { o.max_in_flight = 0; }), HasSubstr("max_in_flight"));
  EXPECT_THAT(refused([](auto& o) { o.brokers.clear(); }), HasSubstr(".brokers"));
  EXPECT_THAT(refused([](auto&) {}, ""), HasSubstr("topic"));
}

}  // namespace
}  // namespace penstock
