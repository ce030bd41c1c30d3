#include <algorithm>
#include <asio/posix/stream_descriptor.hpp>
#include <list>
#include <map>
#include <utility>
#include <vector>

#include "penstock/connectors/detail/kafka_producer.hpp"
#include "runtime/connectors/kafka/brokers.hpp"
#include "runtime/connectors/kafka/event_fd.hpp"
#include "runtime/connectors/kafka/oauth.hpp"
#include "runtime/connectors/kafka/sink/purge_timeout.hpp"
#include "runtime/connectors/kafka/sink/records.hpp"
#include "runtime/connectors/kafka/sink/refusals.hpp"
#include "runtime/connectors/kafka/sink/stall_reason.hpp"
#include "runtime/connectors/kafka/sink_setup.hpp"

namespace penstock::kafka {
namespace {

using detail::KafkaDelivery;
using detail::KafkaPayload;
using detail::KafkaSinkSetup;

// A record that is in flight for this time, in addition to linger.ms, causes a notice.
constexpr auto kStallTime = std::chrono::seconds{5};
// librdkafka's thread reports the batch that has caused an implicit acknowledgement right after it. The loop waits at
// most this long for that report, and otherwise sends the records again.
constexpr int kWaitForLaterBatchMs = 100;

// The settings of a client cannot change. So if a broker refuses a batch, the producer takes back all records that
// have not been sent, waits for the others, and continues with a new client that makes smaller batches.
class Producer final : public detail::KafkaProducer, public std::enable_shared_from_this<Producer> {
 public:
  Producer(std::shared_ptr<const KafkaSinkSetup> setup, std::shared_ptr<Loop> loop, detail::Shared<detail::Graph> graph)
      : setup_(std::move(setup)),
        loop_(std::move(loop)),
        graph_(std::move(graph)),
        brokers_("to_kafka()", setup_->options.brokers, setup_->options.reconnect, ready_, setup_->health_probe),
        wait_(ready_->descriptor(loop_->executor())) {
    connect();
  }

  ~Producer() override {
    if (watched_ != 0 && loop_->on_loop_thread()) loop_->cancel(stall_timer_);
    backlog_.clear();
    disconnect();
  }

  void send(const KafkaPayload& payload, std::unique_ptr<KafkaDelivery> delivery) override {
    Record& record = backlog_.emplace_back(Record{payload, std::move(delivery), ++last_number_});
    record.entry = std::prev(backlog_.end());
    if (backlog_.size() == 1) produce_all();
    watch();
  }

  void end() override {
    ended_ = true;
    ready_->notify();
  }

 private:
  struct Record {
    KafkaPayload payload;
    std::unique_ptr<KafkaDelivery> delivery;
    std::uint64_t number;                    // ascending
    std::list<Record>::iterator entry = {};  // stays valid when the record moves to another list
  };
  using Records = std::list<Record>;
  // The last batch that a partition has acknowledged with its offsets.
  struct LastBatch {
    TimePoint acknowledged_at;
    std::int64_t end_offset;
  };

  void connect() {
    last_batches_.clear();
    Conf conf = setup_->configure();
    const auto set = [&](const char* key, std::size_t value) {
      rd_kafka_conf_set(conf.get(), key, std::to_string(value).c_str(), nullptr, 0);
    };
    if (batch_bytes_ > 0) set("batch.size", batch_bytes_);
    if (alone_until_ > 0) set("batch.num.messages", 1);
    batch_bytes_ = static_cast<std::size_t>(number_of(conf, "batch.size"));
    stall_time_ = kStallTime + std::chrono::milliseconds(number_of(conf, "linger.ms"));
    brokers_.watch(conf.get());
    client_ = make_client("to_kafka()", RD_KAFKA_PRODUCER, std::move(conf));
    events_.reset(rd_kafka_queue_get_main(client_));
    static constexpr std::uint64_t kOne = 1;
    rd_kafka_queue_io_event_enable(events_.get(), ready_->get(), &kOne, sizeof kOne);
    ready_->notify();  // librdkafka signals only the first event of an empty queue, and one may be there already
    outdated_ = false;
  }

  // Drops the records in flight. Their elements must stay valid until librdkafka no longer uses them, so this waits for
  // it.
  void disconnect() {
    if (client_ == nullptr) return;
    rd_kafka_queue_io_event_enable(events_.get(), -1, nullptr, 0);
    rd_kafka_purge(client_, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    const auto deadline = std::chrono::steady_clock::now() + purge_timeout.load();
    while (rd_kafka_outq_len(client_) > 0 && std::chrono::steady_clock::now() < deadline) {
      const Event event(rd_kafka_queue_poll(events_.get(), 100));
    }
    events_.reset();
    topic_.reset();
    rd_kafka_destroy(std::exchange(client_, nullptr));
    in_flight_.clear();
  }

  // Continues until the backlog is empty or must wait for delivery reports. The end of a record may call send().
  void produce_all() {
    if (std::exchange(producing_, true)) return;
    while (!backlog_.empty() && produce(backlog_.front())) {
    }
    producing_ = false;
  }

  // Returns false if the record must wait.
  bool produce(Record& record) {
    if (gives_up()) {
      finish(backlog_, record, RD_KAFKA_RESP_ERR__AUTHENTICATION);
      return true;
    }
    if (alone_until_ > 0 && record.number > alone_until_) {
      if (!in_flight_.empty()) return false;
      alone_until_ = 0;
      outdated_ = true;
    }
    if (outdated_) {
      if (!in_flight_.empty()) return false;
      disconnect();
      connect();
    }
    const auto error = hand_over(client_, setup_->topic, topic_, record.payload, &record);
    if (error == RD_KAFKA_RESP_ERR__QUEUE_FULL && !in_flight_.empty()) return false;
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) {
      in_flight_.splice(in_flight_.end(), backlog_, record.entry);
    } else if (error == RD_KAFKA_RESP_ERR__FATAL) {
      outdated_ = true;
    } else {
      finish(backlog_, record, error);
    }
    return true;
  }

  // Otherwise close() would never return for a wrong password.
  bool gives_up() const { return (ended_ && brokers_.refuses_login()) || is_abandoned(); }
  bool is_abandoned() const {
    return setup_->health_probe->is_abandoned() && (brokers_.away() || brokers_.refuses_login());
  }

  void purge() { rd_kafka_purge(client_, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_NON_BLOCKING); }

  // Waits only while records are in flight, so that io_context::run() can return.
  void watch() {
    if (watching_ || (in_flight_.empty() && backlog_.empty())) return;
    watching_ = true;
    look_for_stall_later();
    wait_.async_wait(asio::posix::stream_descriptor::wait_read,
                     [weak = weak_from_this()](const std::error_code& failed) {
                       const auto self = weak.lock();
                       if (failed || !self) return;
                       self->watching_ = false;
                       self->ready_->clear();
                       self->serve();
                       self->watch();
                     });
  }

  void serve() {
    brokers_.look();
    producing_ = true;  // records that come meanwhile must wait for those that are sent again
    Records again;
    while (const Event event{rd_kafka_queue_poll(events_.get(), unconfirmed_.empty() ? 0 : kWaitForLaterBatchMs)}) {
      if (rd_kafka_event_type(event.get()) == RD_KAFKA_EVENT_DR) {
        take_reports(event.get(), again);
      } else if (rd_kafka_event_type(event.get()) == RD_KAFKA_EVENT_ERROR) {
        take_error(event.get());
      }
    }
    while (!unconfirmed_.empty()) settle_unconfirmed(unconfirmed_.begin()->first, RD_KAFKA_OFFSET_INVALID, again);
    const auto is_earlier = [](const Record& a, const Record& b) { return a.number < b.number; };
    again.sort(is_earlier);
    backlog_.merge(again, is_earlier);
    if (gives_up()) purge();
    producing_ = false;
    produce_all();
    // A timer would keep io_context::run() from returning.
    if (in_flight_.empty() && std::exchange(watched_, 0) != 0) loop_->cancel(stall_timer_);
  }

  // 0 if no record is in flight.
  std::uint64_t oldest() const { return in_flight_.empty() ? 0 : in_flight_.front().number; }

  void look_for_stall_later() {
    if (watched_ != 0 || in_flight_.empty()) return;
    watched_ = oldest();
    stall_timer_ = loop_->call_at(loop_->now() + stall_time_, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->look_for_stall();
    });
  }

  void look_for_stall() {
    const std::uint64_t watched = std::exchange(watched_, 0);
    if (is_abandoned()) ready_->notify();
    const bool has_reports = rd_kafka_queue_length(events_.get()) > 0;  // the loop may have been blocked
    // Brokers reports the other reasons.
    if (oldest() == watched && stalled_ == 0 && !has_reports && !brokers_.away() && !brokers_.refuses_login()) {
      stalled_ = watched;
      tell("the brokers have not stored an element for the topic " + setup_->topic + " within " +
           std::to_string(stall_time_ / std::chrono::seconds{1}) + " s; trying again. " +
           stall_reason(client_, setup_->topic));
    }
    look_for_stall_later();
  }

  void tell(const std::string& text) const { detail::notice(setup_->options.reconnect, "to_kafka()", text); }

  // An event has the reports of one batch.
  void take_reports(rd_kafka_event_t* event, Records& again) {
    std::vector<const rd_kafka_message_t*> reports(rd_kafka_event_message_count(event));
    reports.resize(rd_kafka_event_message_array(event, reports.data(), reports.size()));
    const auto error = rd_kafka_event_error(event);
    const bool splits = reports.size() > 1 && (is_of_size(error) || is_of_contents(error));
    if (splits) make_batches_smaller(reports, error);
    // A fatal error purges too. Such records fail, because a new client might meet the same error again and again.
    const bool taken_back = error == RD_KAFKA_RESP_ERR__PURGE_QUEUE && rd_kafka_fatal_error(client_, nullptr, 0) == 0;
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR && !reports.empty()) {
      const rd_kafka_message_t& first = *reports.front();
      if (is_implicit_ack(first)) {
        for (const rd_kafka_message_t* report : reports) unconfirmed_[first.partition].push_back(&record_of(report));
        return;
      }
      settle_unconfirmed(first.partition, first.offset, again);
      // A broker that recognises a duplicate may answer without an offset.
      last_batches_.erase(first.partition);
      if (first.offset >= 0) last_batches_[first.partition] = {loop_->now(), reports.back()->offset + 1};
    }
    for (const rd_kafka_message_t* report : reports) {
      Record& record = record_of(report);
      if (splits || taken_back) {
        again.splice(again.end(), in_flight_, record.entry);
      } else {
        finish(in_flight_, record, report->err);
      }
    }
  }

  // Finishes the records of a partition that have only an implicit acknowledgement, or adds them to `again`.
  // `next_offset` is the offset at which the partition has stored the batch after them.
  void settle_unconfirmed(std::int32_t partition, std::int64_t next_offset, Records& again) {
    const auto entry = unconfirmed_.extract(partition);
    if (entry.empty()) return;
    const std::vector<Record*>& records = entry.mapped();
    if (has_stored(partition, std::ssize(records), next_offset)) {
      for (Record* const record : records) finish(in_flight_, *record, RD_KAFKA_RESP_ERR_NO_ERROR);
      return;
    }
    tell("the brokers have not confirmed " + std::to_string(records.size()) + " elements for the topic " +
         setup_->topic +
         ", but have stored later ones. The sink sends them again, so they are out of order, and may be there twice");
    for (const Record* const record : records) again.splice(again.end(), in_flight_, record->entry);
  }

  // Returns whether an implicit acknowledgement of `count` records can be trusted. The partition must know this
  // producer from a recent batch; by default, brokers remember a producer for at least a day. The records must
  // also fill the offsets since that batch exactly. A larger gap proves nothing, because other producers may have
  // written all of it.
  bool has_stored(std::int32_t partition, std::int64_t count, std::int64_t next_offset) const {
    constexpr auto kShortestMemoryOfBrokers = std::chrono::minutes{1};
    const auto last = last_batches_.find(partition);
    return last != last_batches_.end() && loop_->now() - last->second.acknowledged_at < kShortestMemoryOfBrokers &&
           next_offset == last->second.end_offset + count;
  }

  static Record& record_of(const rd_kafka_message_t* report) { return *static_cast<Record*>(report->_private); }

  // Half of a batch that was too large is still more than half of the limit, so that size can stay.
  void make_batches_smaller(const std::vector<const rd_kafka_message_t*>& refused, rd_kafka_resp_err_t error) {
    if (is_of_size(error)) {
      std::size_t bytes = 0;
      for (const rd_kafka_message_t* report : refused) bytes += size_in_batch(record_of(report).payload);
      batch_bytes_ = std::min(batch_bytes_, bytes / 2);
    } else {
      alone_until_ = std::max(alone_until_, record_of(refused.back()).number);
    }
    outdated_ = true;
    purge();
  }

  // Errors of single records are in their reports instead. After a fatal error of its idempotence, a client accepts no
  // more records.
  void take_error(rd_kafka_event_t* event) {
    const auto error = rd_kafka_event_error(event);
    const std::string text = kafka::without_secrets(rd_kafka_event_error_string(event), setup_->options.config);
    if (rd_kafka_event_error_is_fatal(event) != 0) outdated_ = true;
    if (brokers_.take(error, text.c_str())) return;
    if (error != RD_KAFKA_RESP_ERR__AUTHENTICATION) return tell(text);
    graph_->report(std::make_exception_ptr(Unavailable(message("the login was refused: " + text))));
  }

  void finish(Records& list, Record& record, rd_kafka_resp_err_t error) {
    auto outcome = failure(record.payload, error);
    if (record.number == stalled_) {
      stalled_ = 0;
      if (!outcome) tell("the brokers store elements for the topic " + setup_->topic + " again");
    }
    const auto delivery = std::move(record.delivery);
    list.erase(record.entry);
    delivery->over(std::move(outcome));
  }

  std::exception_ptr failure(const KafkaPayload& payload, rd_kafka_resp_err_t error) {
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return nullptr;
    if (is_fault_of(payload, error)) return refusals_.error_for(client_, payload, error);
    if (is_abandoned()) return std::make_exception_ptr(Unavailable(message(detail::HealthProbe::kAbandoned)));
    const bool has_reason = (brokers_.away() || brokers_.refuses_login()) && !brokers_.reason().empty();
    return std::make_exception_ptr(
        Unavailable(message(has_reason ? text_of(error) + " (" + brokers_.reason() + ")" : text_of(error))));
  }

  std::string message(const std::string& text) const { return "to_kafka(\"" + setup_->topic + "\"): " + text; }

  const std::shared_ptr<const KafkaSinkSetup> setup_;
  const std::shared_ptr<Loop> loop_;
  const detail::Shared<detail::Graph> graph_;
  const std::shared_ptr<EventFd> ready_ = std::make_shared<EventFd>();
  Brokers brokers_;
  Refusals refusals_{*setup_};
  rd_kafka_t* client_ = nullptr;
  Queue events_;
  TopicHandle topic_;
  asio::posix::stream_descriptor wait_;
  bool watching_ = false;
  bool producing_ = false;
  bool ended_ = false;
  bool outdated_ = false;          // the client is replaced when it has reported its last record
  std::size_t batch_bytes_ = 0;    // batch.size of the next client; 0 before the first
  std::uint64_t alone_until_ = 0;  // records up to this number get a batch each, because a broker refuses one of them
  std::uint64_t last_number_ = 0;
  std::uint64_t watched_ = 0;  // the record that was the oldest when stall_timer_ was set; 0 without a timer
  std::uint64_t stalled_ = 0;  // the record for which a notice was sent, until it is finished
  Duration stall_time_{};
  Loop::Timer stall_timer_;
  std::map<std::int32_t, LastBatch> last_batches_;  // of client_, by partition
  // The records in flight that have only an implicit acknowledgement, by partition. It is empty outside of serve().
  std::map<std::int32_t, std::vector<Record*>> unconfirmed_;
  Records in_flight_;
  Records backlog_;  // not yet in librdkafka's queue, in order; at most max_in_flight
};

}  // namespace
}  // namespace penstock::kafka

namespace penstock::detail {

std::shared_ptr<KafkaProducer> KafkaProducer::create(std::shared_ptr<const KafkaSinkSetup> setup,
                                                     std::shared_ptr<Loop> loop, Shared<Graph> graph) {
  setup = kafka::setup_in(graph, *setup);
  return std::make_shared<kafka::Producer>(std::move(setup), std::move(loop), std::move(graph));
}

}  // namespace penstock::detail
