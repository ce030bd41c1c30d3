// The arguments of from_kafka() and from_kafka_batched().
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "penstock/connectors/from_kafka.hpp"
#include "runtime/connectors/kafka/configuration.hpp"

namespace penstock::kafka {

struct ConsumerSetup {
  const char* call;  // begins error messages
  std::vector<std::string> topics;
  KafkaSourceOptions options;

  void check() const;  // throws Error
  Conf configure() const;
  Duration max_poll_interval() const;
  // auto_offset_reset as one of RD_KAFKA_OFFSET_*. "error" is RD_KAFKA_OFFSET_INVALID.
  std::int64_t reset_offset() const;
  // The time between two rounds of questions to the brokers.
  Duration look_interval(bool is_urgent) const;
};

}  // namespace penstock::kafka
