// to_kafka(topic, options): a sink that writes each element into a Kafka topic.
//
//   in     -a-b-c----|
//   topic  --a-b-c----      in the order of the elements, in each partition
//   done   ----a-b-c--      the brokers have it: the token is released
//
// Elements are std::string or KafkaRecord (kafka_message.hpp).
//
// The sink also takes a table (table.hpp) of these, and writes a tombstone for each deleted row. A record without a key gets the
// table's key as text. With persist(), the records wait for their snapshot, also without exactly_once. So after a crash, the last
// record of each key is right, although some records may repeat.
//
// Delivery: an element counts as delivered when the brokers have stored it (acks=all). Its token is released then. So a
// pipeline from from_kafka() to to_kafka() commits a message only when its result is in Kafka. drain() and the end of
// the stream wait for all elements.
//
// The sink is idempotent by default (enable.idempotence): when librdkafka resends elements, they are neither duplicated
// nor reordered. After a crash, a program does write the results of uncommitted messages again. If a batch fails and
// the next one succeeds, the sink resends the first with a notice, unless the offsets prove that the brokers have it.
// They prove nothing for a partition's first batch in a minute, or if other producers write to that partition. Such a
// batch may be stored twice.
//
// Exactly once: with .exactly_once = true, persist() and named(), the elements wait in the snapshots. After each
// snapshot, one transaction writes them, as in transactional_sink.hpp. Readers need isolation.level=read_committed, which
// is not the default in Java. The transaction also commits a marker to a consumer group that has the name of the
// transactional id. The brokers delete that marker with the topic, or after offsets.retention.minutes without a commit.
//
// Destroying the sink or its graph drops the elements in flight, which are not done: call drain() or close() first.
//
// Parameters:
// - topic: the name of the topic.
// - options.brokers: the addresses of some brokers: "host:9092,other:9092".
// - options.config: further settings of librdkafka, such as {{"compression.type", "zstd"}, {"linger.ms", "20"}}.
// - options.oauth_token: a function that returns the token, if sasl.mechanism is OAUTHBEARER. See kafka_token.hpp.
// - options.max_in_flight: the in-flight limit. Default: 100,000 elements. librdkafka also limits their size to 1 GiB
//   (queue.buffering.max.kbytes).
// - options.reconnect: the pauses between attempts to connect (reconnect.hpp). Default: 100 ms up to 10 s.
// - options.exactly_once: writes each element exactly once. Then max_in_flight is the size of the outbox. Default: false.
// - options.transactional_id: the name of the transactions and of the marker's group. Default: "penstock-" and a random
//   id from the state file. With a name of your own, the sink also refuses to continue the output of another state file.
//   Each shard appends "-" and its index. pipe() throws Error if another sink of the graph has the same name and brokers.
//
// Errors: to_kafka() throws Error for invalid options, and names an unknown key of config. config must not contain
// transactional.id.
//
// Elements wait while no broker is available; reconnect.on_notice is called when the connection is lost and when it
// works again. They also wait while the brokers refuse the login, which the graph's error handler and the next drain()
// get as Unavailable. If the brokers answer but do not store an element within 5 s, on_notice is told why, for example
// that the topic has fewer replicas in sync than min.insync.replicas. An element fails in these cases:
// - With Error, if it is too large or the broker refuses its contents. The sink's ErrorPolicy decides what happens.
//   on_notice is told of the tenth such element, because a setting of the topic may be the cause.
// - With Unavailable (error.hpp), if the topic is missing for 30 s or may not be written, if the login is still refused
//   at close(), or if you set message.timeout.ms and that time has passed. No policy skips such an element, and
//   from_kafka() does not commit it. A compacted topic refuses each std::string in this way, because it needs keys.
//
// A broker refuses a whole batch of elements, for example if the topic's max.message.bytes is less than batch.size. The
// sink then sends them again in smaller batches, so only elements that are refused alone fail. Later elements that were
// in flight can overtake them. To prevent that, set batch.size to the limit of the topic.
//
// ErrorPolicy::retry() writes the element again, after the elements that followed it.
//
// With exactly_once, errors are handled as in transactional_sink.hpp, and the order is always kept. A missing topic and a
// refused login are outages. A missing permission stops the graph. So does a sink that is fenced five times in a row. Each
// record that a broker refuses costs a snapshot and aborted transactions. If a transaction takes longer than
// transaction.timeout.ms, the sink doubles that time up to 15 minutes, unless config sets it.
//
// Thread safety: emit() blocks while max_in_flight elements are in flight. The sink runs on the graph's loop.
// librdkafka has its own threads for the network. The notice about an element that is not stored blocks the loop for up
// to a second. With exactly_once, the transactions run on a thread of the sink.
//
// Example:
//
//   bills.map(to_json).pipe(penstock::to_kafka("bills", {.brokers = "localhost:9092"}));
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "penstock/change.hpp"
#include "penstock/connectors/detail/kafka_producer.hpp"
#include "penstock/connectors/kafka_message.hpp"
#include "penstock/connectors/kafka_token.hpp"
#include "penstock/detail/nodes/sending_sink.hpp"
#include "penstock/reconnect.hpp"
#include "penstock/stream.hpp"

namespace penstock {

// Options of to_kafka().
struct KafkaSinkOptions {
  // The addresses of some brokers: "host:9092,other:9092". They know the others.
  std::string brokers;
  // Further settings of librdkafka, such as {{"compression.type", "zstd"}, {"linger.ms", "20"}}. To choose the same
  // partitions as Java producers, add {"partitioner", "murmur2_random"}. Settings that have an option here are refused.
  std::map<std::string, std::string> config = {};
  // The in-flight limit: how many elements may be in flight. emit() blocks at the limit. At most 10,000,000. Default:
  // 100,000.
  Size max_in_flight = 100'000;
  // The pauses between attempts to connect. Default: 100 ms up to 10 s.
  ReconnectOptions reconnect = {};
  // Writes each element exactly once, in a transaction after its snapshot. Needs persist() and named(). Default: false.
  bool exactly_once = false;
  // For exactly_once: a name that no other sink uses on these brokers. Default: "penstock-" and an id from the state file.
  std::string transactional_id = {};
  // Returns the token for SASL/OAUTHBEARER. Default: none.
  KafkaTokenSource oauth_token = {};
};

namespace detail {

void declare_brokers(const KafkaSinkSetup& setup, SavedState& saved);

template <class T>
class KafkaSinkNode : public SendingSink<KafkaSinkNode<T>, T> {
  using Base = SendingSink<KafkaSinkNode<T>, T>;

 public:
  using typename Base::Sent;

  KafkaSinkNode(NodeContext context, std::shared_ptr<const KafkaSinkSetup> setup, std::size_t max_in_flight)
      : Base(std::move(context), "to_kafka", max_in_flight), setup_(std::move(setup)) {}

  void saves(SavedState& saved) override {
    Base::saves(saved);
    declare_brokers(*setup_, saved);
  }

  void end_now(Delivery& delivery) override {
    if (producer_) producer_->end();
    Base::end_now(delivery);
  }

  void send(const T& value, Sent sent) {
    // The loop is final only now. See SendingSink::start().
    if (!producer_) producer_ = KafkaProducer::create(setup_, this->context().domain->shared_loop(), this->graph());
    producer_->send(payload_of(value), std::make_unique<Delivered>(std::move(sent)));
  }

 private:
  struct Delivered : KafkaDelivery {
    explicit Delivered(Sent s) : sent(std::move(s)) {}
    void over(std::exception_ptr error) override { sent(std::move(error)); }
    Sent sent;
  };

  const std::shared_ptr<const KafkaSinkSetup> setup_;
  std::shared_ptr<KafkaProducer> producer_;
};

Sink attach_with_outbox(const Stream<std::string>& stream, const std::shared_ptr<const KafkaSinkSetup>& setup);
Sink attach_with_outbox(const Stream<KafkaRecord>& stream, const std::shared_ptr<const KafkaSinkSetup>& setup);

// Returns the record for a row of a table.
template <class K, class Row>
KafkaRecord record_of_row(const K& key, const Row& row) {
  KafkaRecord record;
  if constexpr (std::is_same_v<Row, KafkaRecord>) {
    record = row;
  } else {
    record.value = row;
  }
  if (record.key) return record;
  if constexpr (std::is_convertible_v<const K&, std::string_view>) {
    record.key = std::string(std::string_view(key));
  } else if constexpr (std::is_integral_v<K>) {
    record.key = std::to_string(key);
  } else {
    throw Error(
        "to_kafka(): the key of the table is no text or integer, so map() its rows to a KafkaRecord with a key");
  }
  return record;
}

inline KafkaRecord record_of_change(Change<KafkaRecord>&& change) {
  if (!change.is_deletion()) return std::move(change.row);
  return {.key = std::move(change.row.key), .value = "", .partition = change.row.partition, .tombstone = true};
}

}  // namespace detail

// The result of to_kafka(), for Stream<T>::pipe().
class ToKafka {
 public:
  ToKafka(std::shared_ptr<const detail::KafkaSinkSetup> setup, std::size_t max_in_flight, bool exactly_once = false)
      : setup_(std::move(setup)), max_in_flight_(max_in_flight), exactly_once_(exactly_once) {}

  // Attaches the sink to a stream.
  template <class T>
  Sink operator()(const Stream<T>& stream) const {
    static_assert(std::is_same_v<T, std::string> || std::is_same_v<T, KafkaRecord>,
                  "to_kafka() takes std::string or penstock::KafkaRecord: map() the elements to one of these first");
    if constexpr (requires { detail::attach_with_outbox(stream, setup_); }) {
      if (exactly_once_) return detail::attach_with_outbox(stream, setup_);
    }
    return stream.template attach_sink<detail::KafkaSinkNode<T>>(setup_, max_in_flight_);
  }

  // Attaches the sink to a table.
  template <class K, class Row>
  Sink operator()(const Table<K, Row>& table) const {
    static_assert(std::is_same_v<Row, std::string> || std::is_same_v<Row, KafkaRecord>,
                  "to_kafka() takes std::string or penstock::KafkaRecord: map() the rows to one of these first");
    const auto address_of = [](const KafkaRecord& record) {
      return std::to_string(record.partition.value_or(-1)) + ' ' + record.key.value_or("");
    };
    const auto changes = table.map_with_key(&detail::record_of_row<K, Row>).changes_for(address_of);
    return detail::attach_with_outbox(changes.map(&detail::record_of_change), setup_);
  }

 private:
  std::shared_ptr<const detail::KafkaSinkSetup> setup_;
  std::size_t max_in_flight_;
  bool exactly_once_;
};

// Returns a sink for Stream<T>::pipe() that writes each std::string or KafkaRecord into a topic. Throws Error for
// invalid options.
ToKafka to_kafka(std::string topic, KafkaSinkOptions options);

}  // namespace penstock
