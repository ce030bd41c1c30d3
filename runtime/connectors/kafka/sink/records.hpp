// Passes the messages of to_kafka(), which Kafka calls *records*, to librdkafka, and tells what its errors mean for
// them. A broker refuses a whole batch at once, so the sink must find out whether one record is at fault and should
// fail alone. The sinks with and without transactions share this code.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstddef>
#include <string>

#include "penstock/connectors/detail/kafka_producer.hpp"
#include "runtime/connectors/kafka/configuration.hpp"

namespace penstock::kafka {

// Queues the record in the client. Its delivery report will carry `opaque`. librdkafka does not copy the value, which
// must stay valid until that report. The first call creates `handle`, which must be destroyed before the client.
rd_kafka_resp_err_t hand_over(rd_kafka_t* client, const std::string& topic, TopicHandle& handle,
                              const detail::KafkaPayload& payload, void* opaque);

// Estimates the number of bytes that the record takes in a batch.
std::size_t size_in_batch(const detail::KafkaPayload& payload);

// These two functions return whether a broker refuses a whole batch with this error because of the batch's size, or
// because of the contents of one of its records.
bool is_of_size(rd_kafka_resp_err_t error);
bool is_of_contents(rd_kafka_resp_err_t error);

// Returns whether the record itself has caused this error, and not the topic or the brokers. Call it only for a record
// that failed alone, outside of a larger batch.
bool is_fault_of(const detail::KafkaPayload& payload, rd_kafka_resp_err_t error);

// Whether librdkafka reports a record as stored only because a later batch of its partition was. That relies on the
// broker's check of sequence numbers. But a broker accepts any number from a producer that the partition does not know.
// So the record is missing if its batch was the first one, and was refused.
inline bool is_implicit_ack(const rd_kafka_message_t& report) {
  return report.err == RD_KAFKA_RESP_ERR_NO_ERROR && report.offset == RD_KAFKA_OFFSET_INVALID &&
         rd_kafka_message_status(&report) == RD_KAFKA_MSG_STATUS_PERSISTED;
}

}  // namespace penstock::kafka
