// Implements to_kafka() with the option exactly_once. The outbox hands this sink the rows of a snapshot, and the sink
// commits them in one Kafka transaction, together with a marker. After a crash, the marker tells whether they arrived.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "penstock/transactional_sink.hpp"
#include "runtime/connectors/kafka/sink/transactions.hpp"

namespace penstock::kafka {

// Turns each commit() of the outbox into calls of Transactions. It sends a refused batch again in smaller parts, until
// it knows the records that are at fault. Kafka fences a client, which means that it refuses its writes, when another
// client takes its transactional id. recover() and commit() block, and run on the sink's thread.
template <class T>
class ExactlyOnceSink final : public TransactionalSink<T> {
 public:
  // A fenced sink takes its transactional id back and tries again. The cause may be only a timeout, or another program
  // that the outbox has refused since. But two running programs with one id would fence each other forever, so the sink
  // fails after this many fences without a commit.
  static constexpr int kMostFencesInARow = 5;

  // `name` is the transactional id. If it is empty, the sink derives one from the id in its state file.
  ExactlyOnceSink(std::unique_ptr<Transactions> kafka, std::string name,
                  std::shared_ptr<detail::HealthProbe> health_probe = {})
      : TransactionalSink<T>("to_kafka"), kafka_(std::move(kafka)), given_name_(std::move(name)) {
    this->set_health_probe(std::move(health_probe));
  }

  bool stores_markers() const override { return kafka_->is_atomic(); }

  // Connects, and returns the marker of the last transaction that was committed. Each shard has its own transactional
  // id.
  std::string recover(const std::string& id) override {
    name_ = given_name_.empty() ? "penstock-" + id : given_name_;
    if (const Shard own = this->shard(); own.count > 1)
      name_ += "-" + std::to_string(static_cast<std::size_t>(own.index));
    guarded([&] { marker_ = start_anew(); });
    return marker_;
  }

  // Sends the rows, and commits them with the transaction's marker. If the brokers refuse some, it tells the outbox
  // which, and commits nothing.
  void commit(Transaction<T>& transaction) override {
    std::vector<detail::KafkaPayload> records;
    records.reserve(transaction.rows().size());
    for (const T& row : transaction.rows()) records.push_back(detail::payload_of(row));
    guarded([&] {
      // A refused batch spoils the transaction. So each further attempt starts a new client, and passes true to say
      // that it repeats the same records. A changed marker means that another program has committed meanwhile.
      Rejection rejection = kafka_->send(records, false);
      while (rejection.records.empty() && rejection.wants_smaller_batches) {
        if (start_anew() != marker_) throw Fenced("the marker has changed");
        rejection = kafka_->send(records, true);
      }
      for (const auto& [index, error] : rejection.records) transaction.refuse(index, error);
      if (transaction.has_refused()) return kafka_->abandon();
      this->check_in_charge();
      kafka_->commit(transaction.marker());
      marker_ = transaction.marker();
      fences_ = 0;
    });
  }

 private:
  // Makes a new client, and returns the committed marker. The marker is final only after init(), which ends the
  // transaction of an earlier client. check_in_charge() throws if a standby may have taken over from this copy.
  std::string start_anew() {
    this->check_in_charge();  // init() would fence the copy that has taken over
    kafka_->init(name_, [this] { return this->is_cancelled(); });
    return kafka_->read_marker();
  }

  // Runs the calls, and abandons the transaction if they throw, because librdkafka must then release the rows. It turns
  // Fenced into an outage, up to kMostFencesInARow.
  template <class F>
  void guarded(const F& calls) {
    try {
      calls();
    } catch (const Fenced& fenced) {
      kafka_->abandon();
      const std::string text = "to_kafka(): another program uses the transactional id \"" + name_ +
                               "\", or a transaction took longer than transaction.timeout.ms (" + fenced.what() + ")";
      if (++fences_ < kMostFencesInARow) throw Unavailable(text);
      throw Error(text + ". That has happened " + std::to_string(std::exchange(fences_, 0)) +
                  " times in a row. Stop the other program, give each sink its own id, or raise the timeout");
    } catch (...) {
      kafka_->abandon();
      throw;
    }
  }

  const std::unique_ptr<Transactions> kafka_;
  const std::string given_name_;
  std::string name_;
  std::string marker_;  // the marker that the brokers have
  int fences_ = 0;      // since the last commit
};

}  // namespace penstock::kafka
