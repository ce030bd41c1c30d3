// Chooses the error for a record of to_kafka() that the brokers have refused. Usually the record is at fault, for
// example because it is too large, and its element fails with Error. But a compacted topic refuses all records without
// a key, and a stream of std::string never has keys. Then the error is Unavailable, which counts as an outage.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <exception>

#include "runtime/connectors/kafka/sink_setup.hpp"

namespace penstock::kafka {

// Makes the errors for the refused records of one sink. At the tenth, it gives a notice that the topic's settings may
// be the cause. It remembers for 30 s whether the topic is compacted. It is not thread-safe.
class Refusals {
 public:
  explicit Refusals(const detail::KafkaSinkSetup& setup) : setup_(setup) {}

  // Returns Error or Unavailable for a record that was refused alone. It may ask the brokers, which blocks for up to a
  // second.
  std::exception_ptr error_for(rd_kafka_t* client, const detail::KafkaPayload& record, rd_kafka_resp_err_t error);

 private:
  bool is_compacted(rd_kafka_t* client);

  const detail::KafkaSinkSetup& setup_;
  std::uint64_t count_ = 0;
  bool is_compacted_ = false;
  TimePoint known_until_ = TimePoint::min();  // when is_compacted_ must be asked for again
};

}  // namespace penstock::kafka
