// Decides whether a record that the brokers have refused is itself at fault, or whether the topic takes no record of
// this sink. In the first case the element fails, and in the second the error counts as an outage.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <exception>

#include "runtime/connectors/kafka/sink_setup.hpp"

namespace penstock::kafka {

// Makes the errors for the refused records of one sink, and gives one notice if there are suspiciously many. It
// remembers for 30 s whether the topic is compacted, because such a topic refuses records without a key. It is not
// thread-safe.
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
  TimePoint known_until_ = TimePoint::min();
};

}  // namespace penstock::kafka
