// Writes the rows of a snapshot to Kafka in one transaction, for to_kafka() with the option exactly_once. The
// transaction includes a marker, from which a restart learns whether the rows have arrived.
//
// A broker refuses a whole batch of records without saying which one is at fault. The records are then sent again in a
// new transaction, in smaller batches, until a bad record fails alone. To end a batch at a certain record, which is
// called a *border*, send() waits for the delivery reports of all earlier records.
#include "runtime/connectors/kafka/sink/transactions.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "runtime/connectors/kafka/offsets/commit_marks.hpp"
#include "runtime/connectors/kafka/sink/records.hpp"
#include "runtime/connectors/kafka/sink/refusals.hpp"
#include "runtime/connectors/kafka/sink_setup.hpp"
#include "runtime/connectors/kafka/teardown.hpp"

namespace penstock::kafka {
namespace {

bool is_of_fencing(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR__FENCED || error == RD_KAFKA_RESP_ERR_PRODUCER_FENCED ||
         error == RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH;
}

// Returns whether the error comes from settings or permissions, so that waiting does not help.
bool is_of_the_setup(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED ||
         error == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED ||
         error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
         error == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED ||
         error == RD_KAFKA_RESP_ERR_INVALID_TRANSACTION_TIMEOUT || error == RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION ||
         error == RD_KAFKA_RESP_ERR_OFFSET_METADATA_TOO_LARGE || error == RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE ||
         error == RD_KAFKA_RESP_ERR_UNSUPPORTED_VERSION || error == RD_KAFKA_RESP_ERR_UNSUPPORTED_FOR_MESSAGE_FORMAT;
}

// Implements Transactions with a producer of librdkafka, which each init() replaces. Kafka commits a group's offsets
// atomically with the records. So the marker is the metadata of an offset for partition 0 of the topic, in a group that
// is named like the transactional id. The offset itself means nothing. The class is not thread-safe.
class ClientTransactions final : public Transactions {
 public:
  explicit ClientTransactions(std::shared_ptr<const detail::KafkaSinkSetup> setup) : setup_(std::move(setup)) {}
  ~ClientTransactions() override { disconnect(); }
  ClientTransactions(const ClientTransactions&) = delete;
  ClientTransactions& operator=(const ClientTransactions&) = delete;

  void init(const std::string& name, IsCancelled is_cancelled) override {
    disconnect();
    name_ = name;
    is_cancelled_ = std::move(is_cancelled);
    Conf conf = is_atomic() ? setup_->configure_transactions(name) : setup_->configure();
    // Applies a value that an earlier client has adjusted. For the first client, it reads the configured value instead.
    const auto keep = [&](const char* key, long& value) {
      if (value > 0) rd_kafka_conf_set(conf.get(), key, std::to_string(value).c_str(), nullptr, 0);
      value = number_of(conf, key);
    };
    keep("batch.size", batch_bytes_);
    if (is_atomic()) keep("transaction.timeout.ms", timeout_ms_);
    client_ = make_client("to_kafka()", RD_KAFKA_PRODUCER, std::move(conf));
    events_.reset(rd_kafka_queue_get_main(client_));
    if (is_atomic())
      repeat("cannot start transactions", [&](int ms) { return rd_kafka_init_transactions(client_, ms); });
  }

  // Only a consumer can read the offsets of a group, so this makes a temporary one.
  std::string read_marker() override {
    if (!is_atomic()) return last_marker_;
    const Connection connection{"to_kafka()", setup_->options.brokers, setup_->options.reconnect,
                                setup_->options.oauth_token};
    Conf conf = connection.configure({}, {}, setup_->options.config);
    const Settings own = {{"group.id", name_}, {"enable.auto.commit", "false"}, {"isolation.level", "read_committed"}};
    for (const auto& [key, value] : own) rd_kafka_conf_set(conf.get(), key.c_str(), value.c_str(), nullptr, 0);
    const std::unique_ptr<rd_kafka_t, Destroy<destroy_consumer>> reader(
        make_client("to_kafka()", RD_KAFKA_CONSUMER, std::move(conf)));
    std::string marker;
    repeat("cannot read the marker", [&](int ms) -> rd_kafka_error_t* {
      const PartitionList list = place_of_marker();
      auto error = rd_kafka_committed(reader.get(), list.get(), ms);
      const rd_kafka_topic_partition_t& found = list->elems[0];
      if (error == RD_KAFKA_RESP_ERR_NO_ERROR) error = found.err;
      if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return rd_kafka_error_new(error, "%s", rd_kafka_err2str(error));
      if (found.offset >= 0) marker = metadata_of(found);
      return nullptr;
    });
    return marker;
  }

  Rejection send(std::span<const detail::KafkaPayload> records, bool is_repeat) override {
    if (!is_repeat) borders_.clear();
    if (is_atomic())
      repeat("cannot begin a transaction", [&](int /*ms*/) { return rd_kafka_begin_transaction(client_); });
    begun_ = Clock::now();
    is_open_ = is_atomic();
    Sending sending{records, borders_};
    for (std::size_t i = 0; i < records.size() && !sending.is_aborted(); ++i) {
      if (sending.borders.contains(i)) wait_for_reports(sending, 0);
      produce(sending, i);
    }
    wait_for_reports(sending, 0);
    // The records after a refused batch fail too, with errors that mean nothing.
    if (sending.rejection.records.empty() && !sending.rejection.wants_smaller_batches && sending.is_aborted())
      fail("cannot write", sending.error, text_of(sending.error));
    return std::move(sending.rejection);
  }

  void commit(const std::string& marker) override {
    last_marker_ = marker;
    if (!is_atomic()) return;
    const PartitionList list = place_of_marker();
    rd_kafka_topic_partition_t& place = list->elems[0];
    place.offset = 0;
    set_metadata(place, marker);
    const std::unique_ptr<rd_kafka_consumer_group_metadata_t, Destroy<rd_kafka_consumer_group_metadata_destroy>> group(
        rd_kafka_consumer_group_metadata_new(name_.c_str()));
    repeat("cannot write the marker",
           [&](int ms) { return rd_kafka_send_offsets_to_transaction(client_, list.get(), group.get(), ms); });
    repeat("the commit was not confirmed", [&](int ms) { return rd_kafka_commit_transaction(client_, ms); });
    is_open_ = false;
  }

  void abandon() override { disconnect(); }
  bool is_atomic() const override { return setup_->options.exactly_once; }

 private:
  using Clock = std::chrono::steady_clock;
  // The longest waits: for the answer to a request, for the next delivery report, and for librdkafka to release the
  // records at a disconnect.
  static constexpr auto kAnswerPatience = std::chrono::seconds{10};
  static constexpr auto kReportPatience = std::chrono::seconds{40};  // librdkafka waits 30 s for a missing topic
  static constexpr auto kPurgePatience = std::chrono::seconds{5};
  // How often a wait for delivery reports checks whether it was cancelled.
  static constexpr int kPollMs = 100;
  // The timeouts of the single calls in repeat() double from the first value to the second.
  static constexpr int kFirstWaitMs = 1000;
  static constexpr int kLongestWaitMs = 4000;
  static constexpr long kLongestTimeoutMs = 900'000;  // the default of the brokers' transaction.max.timeout.ms
  // split() divides a batch with a bad record into about this many parts.
  static constexpr std::size_t kPartsOfRefusedBatch = 16;

  // Holds the state of one call of send().
  struct Sending {
    std::span<const detail::KafkaPayload> records;
    std::set<std::size_t> borders;
    std::size_t in_flight = 0;
    Rejection rejection = {};
    rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;  // the first one after which librdkafka takes no records

    bool is_aborted() const { return error != RD_KAFKA_RESP_ERR_NO_ERROR; }
  };

  // Returns a list with partition 0 of the topic, whose committed offset carries the marker.
  PartitionList place_of_marker() const {
    PartitionList list(rd_kafka_topic_partition_list_new(1));
    rd_kafka_topic_partition_list_add(list.get(), setup_->topic.c_str(), 0);
    return list;
  }

  // Repeats a call that times out, for up to kAnswerPatience, and throws if it fails. Each call is short, so that the
  // program can end.
  template <class Call>
  void repeat(const char* what, const Call& call) {
    const auto deadline = Clock::now() + kAnswerPatience;
    for (int ms = kFirstWaitMs;; ms = std::min(2 * ms, kLongestWaitMs)) {
      const OwnedError error(call(ms));
      if (!error) return;
      while (const Event event{rd_kafka_queue_poll(events_.get(), 0)}) note_reason(event.get());
      const auto code = rd_kafka_error_code(error.get());
      const bool goes_on = code == RD_KAFKA_RESP_ERR__TIMED_OUT && rd_kafka_error_is_fatal(error.get()) == 0 &&
                           rd_kafka_error_txn_requires_abort(error.get()) == 0;
      if (!goes_on || is_cancelled_() || Clock::now() >= deadline) fail(what, code, rd_kafka_error_string(error.get()));
    }
  }

  // Queues one record in librdkafka, and waits for room if the queue is full.
  void produce(Sending& sending, std::size_t index) {
    const detail::KafkaPayload& record = sending.records[index];
    while (!sending.is_aborted()) {
      const auto error = hand_over(client_, setup_->topic, topic_, record, const_cast<detail::KafkaPayload*>(&record));
      if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return static_cast<void>(++sending.in_flight);
      if (error == RD_KAFKA_RESP_ERR__QUEUE_FULL && sending.in_flight > 0) {
        wait_for_reports(sending, sending.in_flight - 1);
      } else if (is_fault_of(record, error)) {
        return refuse(sending, index, error);
      } else {
        sending.error = error;
      }
    }
  }

  // Waits until at most `left` records are in flight.
  void wait_for_reports(Sending& sending, std::size_t left) {
    auto deadline = Clock::now() + kReportPatience;
    while (sending.in_flight > left) {
      if (is_cancelled_() || Clock::now() >= deadline)
        fail("cannot write", RD_KAFKA_RESP_ERR__TIMED_OUT, "the brokers have not stored the records");
      // After a failed batch, librdkafka queues the later ones again, but does not send them.
      if (sending.is_aborted()) rd_kafka_purge(client_, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_NON_BLOCKING);
      const Event event(rd_kafka_queue_poll(events_.get(), kPollMs));
      if (!event) continue;
      note_reason(event.get());
      if (rd_kafka_event_type(event.get()) != RD_KAFKA_EVENT_DR) continue;
      take_reports(sending, event.get());
      deadline = Clock::now() + kReportPatience;
    }
  }

  // Notes the delivery reports of an event, which all belong to one batch.
  void take_reports(Sending& sending, rd_kafka_event_t* event) {
    std::vector<std::size_t> failed;
    auto error = RD_KAFKA_RESP_ERR_NO_ERROR;
    while (const rd_kafka_message_t* const report = rd_kafka_event_message_next(event)) {
      --sending.in_flight;
      // Like a timeout, this aborts the transaction, and the next one has all of its records.
      if (is_implicit_ack(*report))
        fail("cannot write", RD_KAFKA_RESP_ERR__TIMED_OUT, "the brokers have not confirmed a batch of records");
      if (report->err == RD_KAFKA_RESP_ERR_NO_ERROR) continue;
      error = report->err;
      const auto* const record = static_cast<const detail::KafkaPayload*>(report->_private);
      failed.push_back(static_cast<std::size_t>(record - sending.records.data()));
    }
    if (failed.empty()) return;
    // Keep the first error, because later ones mostly follow from it. Only fencing and a wrong setup replace it.
    if (!sending.is_aborted() || is_of_fencing(error) || is_of_the_setup(error)) sending.error = error;
    // If several records were refused together, the bad one is still unknown.
    if (failed.size() > 1 && (is_of_size(error) || is_of_contents(error))) return split(sending, failed, error);
    for (const std::size_t index : failed) {
      if (is_fault_of(sending.records[index], error)) refuse(sending, index, error);
    }
  }

  // Prepares smaller batches for the next attempt. If the batch was too large, it halves batch.size. That is still more
  // than half of the broker's limit, so the new size can stay for later transactions. If the batch has a bad record, it
  // adds borders that divide the batch into about kPartsOfRefusedBatch parts.
  void split(Sending& sending, const std::vector<std::size_t>& batch, rd_kafka_resp_err_t error) {
    sending.rejection.wants_smaller_batches = true;
    if (is_of_size(error)) {
      std::size_t bytes = 0;
      for (const std::size_t index : batch) bytes += size_in_batch(sending.records[index]);
      batch_bytes_ = std::min(batch_bytes_, static_cast<long>(bytes / 2));
      return;
    }
    const std::size_t step = std::max<std::size_t>(batch.size() / kPartsOfRefusedBatch, 1);
    for (std::size_t i = 0; i < batch.size(); i += step) borders_.insert(batch[i]);
    borders_.insert(batch.back() + 1);
  }

  void refuse(Sending& sending, std::size_t index, rd_kafka_resp_err_t error) {
    sending.rejection.records[index] = refusals_.error_for(client_, sending.records[index], error);
  }

  // Remembers the text of an error event for fail(). "All brokers are down" is skipped, because it names no cause.
  void note_reason(rd_kafka_event_t* event) {
    if (rd_kafka_event_type(event) == RD_KAFKA_EVENT_ERROR &&
        rd_kafka_event_error(event) != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN)
      reason_ = rd_kafka_event_error_string(event);
  }

  // Throws Fenced, Unavailable or Error, depending on the error. `what` names the step that has failed.
  [[noreturn]] void fail(const char* what, rd_kafka_resp_err_t error, std::string text) {
    if (const auto fatal = rd_kafka_fatal_error(client_, nullptr, 0)) error = fatal;
    if (!reason_.empty() && reason_ != text) text += " (" + reason_ + ")";
    text = std::string(what) + ": " + without_secrets(std::move(text), setup_->options.config);
    // After a crash, the readers of the topic wait until the open transaction times out. So the timeout starts short,
    // and doubles only if a transaction has needed more time.
    const bool was_slow = is_open_ && Clock::now() - begun_ >= std::chrono::milliseconds(timeout_ms_);
    if (was_slow && !setup_->options.config.contains("transaction.timeout.ms"))
      timeout_ms_ = std::min(2 * timeout_ms_, kLongestTimeoutMs);
    if (is_of_fencing(error)) throw Fenced(text);
    if (!is_of_the_setup(error)) throw Unavailable(message(text));
    throw Error(message(text + ". Check the settings, and the permissions for the topic" +
                        (is_atomic() ? " and for the transactional id and group \"" + name_ + "\"" : "")));
  }

  std::string message(const std::string& text) const { return "to_kafka(\"" + setup_->topic + "\"): " + text; }

  // Drops the client. It first purges the records, because they must stay valid until librdkafka no longer uses them.
  // It also aborts an open transaction, which would hold up the readers.
  void disconnect() {
    if (client_ == nullptr) return;
    rd_kafka_purge(client_, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    const auto deadline = Clock::now() + kPurgePatience;
    while (rd_kafka_outq_len(client_) > 0 && Clock::now() < deadline) {
      const Event event(rd_kafka_queue_poll(events_.get(), 1));
    }
    if (std::exchange(is_open_, false)) {
      const OwnedError ignored(rd_kafka_abort_transaction(client_, kFirstWaitMs));
    }
    events_.reset();
    topic_.reset();
    rd_kafka_destroy(std::exchange(client_, nullptr));
    reason_.clear();
  }

  const std::shared_ptr<const detail::KafkaSinkSetup> setup_;
  Refusals refusals_{*setup_};
  std::string name_;
  std::string last_marker_;  // Without transactions, only this object has the marker.
  IsCancelled is_cancelled_;
  rd_kafka_t* client_ = nullptr;
  TopicHandle topic_;
  Queue events_;
  std::string reason_;             // the last error of the client, such as a refused login
  long batch_bytes_ = 0;           // batch.size of the next client; 0 before the first
  long timeout_ms_ = 0;            // transaction.timeout.ms of the next client
  std::set<std::size_t> borders_;  // the records with these indexes share no batch with earlier ones
  bool is_open_ = false;           // a transaction is open, since begun_
  Clock::time_point begun_;
};

}  // namespace

std::unique_ptr<Transactions> make_transactions(std::shared_ptr<const detail::KafkaSinkSetup> setup) {
  return std::make_unique<ClientTransactions>(std::move(setup));
}

}  // namespace penstock::kafka
