// Gives to_kafka() with the option exactly_once access to Kafka's transactions. ExactlyOnceSink (exactly_once.hpp)
// calls init() and read_marker() to learn what has arrived before a crash, and then send() and commit() for the rows of
// each snapshot. The calls are an interface so that the crash simulation can replace them with a model.
#pragma once

#include <cstddef>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "penstock/connectors/detail/kafka_producer.hpp"
#include "penstock/error.hpp"

namespace penstock::kafka {

// This error says that another client has taken the transactional id, or that the broker has aborted a transaction that
// took too long.
class Fenced final : public Error {
 public:
  using Error::Error;
};

// Lists the records that the brokers have refused. If there are any, the transaction cannot be committed.
struct Rejection {
  std::map<std::size_t, std::exception_ptr> records = {};  // by their index
  bool wants_smaller_batches = false;                      // the next attempt sends the refused batch in parts
};

// Writes one transaction at a time: records, and a marker that tells after a crash whether they were committed. The
// functions block, and only the sink's thread calls them. They throw Unavailable for an outage, Fenced, or Error. After
// an exception or a rejection, only init() and abandon() may follow.
class Transactions {
 public:
  using IsCancelled = std::function<bool()>;
  virtual ~Transactions() = default;

  // Makes a new client with the transactional id `name`. That *fences* all other clients with this id: the brokers
  // refuse their writes, and end their open transaction. This call and later ones give up when `is_cancelled` returns
  // true.
  virtual void init(const std::string& name, IsCancelled is_cancelled) = 0;
  // Returns the marker of the last committed transaction, or "" if there is none.
  virtual std::string read_marker() = 0;
  // Begins a transaction, and waits until the brokers have the records. `is_repeat` says that the last call had the
  // same records.
  virtual Rejection send(std::span<const detail::KafkaPayload> records, bool is_repeat) = 0;
  // Commits the records of send() together with the marker.
  virtual void commit(const std::string& marker) = 0;
  // Tries to abort the open transaction, and drops the client. Does not throw.
  virtual void abandon() = 0;
  // Returns false for the sink of a table without exactly_once. Readers then see each record at once, and no marker outlasts a
  // crash. The outbox still keeps a record back until its snapshot is saved, so no restart takes a result back.
  virtual bool is_atomic() const { return true; }
};

// Returns the implementation that uses librdkafka.
std::unique_ptr<Transactions> make_transactions(std::shared_ptr<const detail::KafkaSinkSetup> setup);

}  // namespace penstock::kafka
