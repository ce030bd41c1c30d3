// Tables between from_kafka() and to_kafka().
#include <map>
#include <optional>

#include "penstock/persist.hpp"
#include "tests/runtime/connectors/mock_kafka.hpp"
#include "tests/runtime/connectors/schemas/schema_case.hpp"
#include "tests/runtime/temp_folder.hpp"
#include "tests/support/logged_problems.hpp"

namespace penstock::schema_tests::kafka_tables {

struct Order {
  long id = 0;
  std::string region = {};
  Decimal<2> amount = {};
};
using Total = KeyedTotal<std::string, Decimal<2>>;

namespace {

struct KafkaTables : SchemaCase {
  KafkaTables() {
    kafka.create("orders", 1);
    kafka.create("revenue", 1);
  }

  // Writes the changes as a table of its own does: each deletion is a tombstone.
  void publish(const std::vector<Change<Order>>& changes) {
    const Stream<Change<Order>> in;
    const auto record = [this](const Change<Order>& change) {
      return KafkaRecord{.key = R"({"id":)" + std::to_string(change.row.id) + "}",
                         .value = change.is_deletion() ? "" : to_avro(change.row, registry.subject("orders-value")),
                         .tombstone = change.is_deletion()};
    };
    in.map(record).pipe(to_kafka("orders", {.brokers = kafka.addresses()}));
    for (const Change<Order>& change : changes) in.emit(change);
    in.close();
  }

  // Runs the job until the last record of each region has these values.
  void follow_until(const std::map<std::string, std::string>& expected, bool is_persisted) {
    const auto topic = from_kafka({"orders"}, testing::group_options(kafka, thread)).named("in");
    const auto orders = topic.map(parse_row<Order>, registry).table(&Order::id).named("orders");
    orders.by(&Order::region)
        .sum(&Order::amount)
        .map(to_avro_record, registry.subject("revenue-value"))
        .pipe(to_kafka("revenue", {.brokers = kafka.addresses()}))
        .named("out");
    if (is_persisted) topic.persist(folder / "state.db", {.every = 50ms});
    topic.start();
    EXPECT_TRUE(testing::eventually([&] { return totals() == expected; }));
    topic.stop();
    topic.drain();
    EXPECT_EQ(totals(), expected);
  }

  std::map<std::string, std::string> totals() {
    std::map<std::string, std::string> last;
    for (const auto& message : kafka.read("revenue", 0, static_cast<std::size_t>(kafka.end_of("revenue", 0)))) {
      const Change<Total> change = parse_row<Total>(message, registry);
      last[change.row.key] = change.is_deletion() ? "tombstone" : change.row.value.to_string();
    }
    return last;
  }

  testing::MockKafka kafka;
  const TempFolder folder;
  LoopThread thread;
};

TEST_F(KafkaTables, ContinueFromTheirStateAndWriteTombstones) {
  publish({{{1, "north", 5}}, {{2, "north", 6}}, {{3, "south", 7}}});
  follow_until({{"north", "11.00"}, {"south", "7.00"}}, true);
  publish({{{3, "north", 1}}, Change<Order>::deletion({.id = 1})});
  follow_until({{"north", "7.00"}, {"south", "tombstone"}}, true);
}

TEST_F(KafkaTables, WithoutPersistReadAllChangesWhateverTheirGroupHasRead) {
  publish({{{1, "north", 5}}, {{2, "north", 6}}});
  kafka.commit("g", "orders", 0, 1);
  follow_until({{"north", "11.00"}}, false);
}

TEST_F(KafkaTables, RefuseASourceThatSkipsEarlierChanges) {
  KafkaSourceOptions options = testing::group_options(kafka, thread);
  options.auto_offset_reset = "latest";
  const LoggedProblems log;
  const auto topic = from_kafka({"orders"}, options);
  topic.map(parse_row<Order>, registry).table(&Order::id).sink([](const Change<Order>& /*change*/) {});
  EXPECT_NE(run(topic), 0);
  EXPECT_THAT(log.text, HasSubstr("would lack the earlier changes"));
}

}  // namespace
}  // namespace penstock::schema_tests::kafka_tables
