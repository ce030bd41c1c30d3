// Tells a record that is at fault from a topic that takes no record of this sink.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <exception>

#include "runtime/connectors/kafka/sink_setup.hpp"

namespace penstock::kafka {

class Refusals {
 public:
  explicit Refusals(const detail::KafkaSinkSetup& setup) : setup_(setup) {}

  // For a record that was refused alone. Returns Error or Unavailable. It may ask the brokers, which blocks for up to a second.
  std::exception_ptr error_for(rd_kafka_t* client, const detail::KafkaPayload& record, rd_kafka_resp_err_t error);

 private:
  bool is_compacted(rd_kafka_t* client);

  const detail::KafkaSinkSetup& setup_;
  std::uint64_t count_ = 0;
  bool is_compacted_ = false;
  TimePoint known_until_ = TimePoint::min();
};

}  // namespace penstock::kafka
