// Copies a message of librdkafka into a KafkaMessage.
#pragma once

#include <librdkafka/rdkafka.h>

#include "penstock/connectors/kafka_message.hpp"

namespace penstock::kafka {

KafkaMessage message_of(const rd_kafka_message_t& message);

// The same with the timestamp that version 0.2.0 gives it, which wraps around. The checksums in its state files depend on that.
KafkaMessage message_with_wrapped_time(const rd_kafka_message_t& message);

}  // namespace penstock::kafka
