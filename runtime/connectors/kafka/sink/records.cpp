// Passes the records of to_kafka() to librdkafka, and classifies the errors that they get, so that a sink can tell a
// bad record from a problem of the topic or the brokers.
#include "runtime/connectors/kafka/sink/records.hpp"

#include <array>
#include <chrono>
#include <memory>

#include "runtime/connectors/kafka/message.hpp"

namespace penstock::kafka {
namespace {

using detail::KafkaPayload;
using Headers = std::unique_ptr<rd_kafka_headers_t, Destroy<rd_kafka_headers_destroy>>;

Headers headers_of(const KafkaPayload& payload) {
  if (payload.headers == nullptr) return nullptr;
  Headers headers(rd_kafka_headers_new(payload.headers->size()));
  for (const auto& [name, value] : *payload.headers) {
    rd_kafka_header_add(headers.get(), name.data(), static_cast<ssize_t>(name.size()), value ? value->data() : nullptr,
                        value ? static_cast<ssize_t>(value->size()) : 0);
  }
  return headers;
}

}  // namespace

rd_kafka_resp_err_t hand_over(rd_kafka_t* client, const std::string& topic, TopicHandle& handle,
                              const KafkaPayload& payload, void* opaque) {
  // Only a new handle makes librdkafka ask for the topic's leaders at once. Otherwise the first records wait for up to
  // a second. An earlier handle would start the time that a missing topic gets to appear, before any record needs it.
  if (!handle) handle.reset(rd_kafka_topic_new(client, topic.c_str(), nullptr));
  if (!handle) return rd_kafka_last_error();
  Headers headers = headers_of(payload);
  // librdkafka takes a record as a list of tagged values. An absent key or value is left out, and so becomes null.
  std::array<rd_kafka_vu_t, 7> parts{};
  std::size_t count = 0;
  parts[count].vtype = RD_KAFKA_VTYPE_RKT;
  parts[count++].u.rkt = handle.get();
  parts[count].vtype = RD_KAFKA_VTYPE_PARTITION;
  parts[count++].u.i32 = payload.partition.value_or(RD_KAFKA_PARTITION_UA);
  parts[count].vtype = RD_KAFKA_VTYPE_OPAQUE;
  parts[count++].u.ptr = opaque;
  if (payload.key) {
    parts[count].vtype = RD_KAFKA_VTYPE_KEY;
    parts[count++].u.mem = {const_cast<char*>(payload.key->data()), payload.key->size()};
  }
  if (payload.value) {
    parts[count].vtype = RD_KAFKA_VTYPE_VALUE;
    parts[count++].u.mem = {const_cast<char*>(payload.value->data()), payload.value->size()};
  }
  if (payload.timestamp) {
    parts[count].vtype = RD_KAFKA_VTYPE_TIMESTAMP;
    const auto time = std::chrono::floor<std::chrono::milliseconds>(payload.timestamp->time_since_epoch()).count();
    parts[count++].u.i64 = time != 0 ? time : kNoTimestamp;  // librdkafka would replace 0 with the present time
  }
  if (headers) {
    parts[count].vtype = RD_KAFKA_VTYPE_HEADERS;
    parts[count++].u.headers = headers.get();
  }
  rd_kafka_error_t* const refused = rd_kafka_produceva(client, parts.data(), count);
  if (refused == nullptr) {
    static_cast<void>(headers.release());  // librdkafka owns them now
    return RD_KAFKA_RESP_ERR_NO_ERROR;
  }
  const auto code = rd_kafka_error_code(refused);
  rd_kafka_error_destroy(refused);
  return code;
}

std::size_t size_in_batch(const KafkaPayload& payload) {
  // An estimate for the fields that Kafka adds to each record. Each header adds two lengths of about one byte each.
  constexpr std::size_t kLengthsAndOffsets = 8;
  std::size_t bytes = kLengthsAndOffsets + payload.key.value_or("").size() + payload.value.value_or("").size();
  if (payload.headers == nullptr) return bytes;
  for (const auto& [name, value] : *payload.headers) bytes += 2 + name.size() + (value ? value->size() : 0);
  return bytes;
}

bool is_of_size(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE || error == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE;
}

bool is_of_contents(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR_INVALID_RECORD || error == RD_KAFKA_RESP_ERR_INVALID_MSG ||
         error == RD_KAFKA_RESP_ERR_INVALID_MSG_SIZE || error == RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP;
}

bool is_fault_of(const KafkaPayload& payload, rd_kafka_resp_err_t error) {
  if (error == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION) return payload.partition.has_value();
  if (error == RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP) return payload.timestamp.has_value();
  // A queue that is full with one record is too small for it.
  return is_of_size(error) || is_of_contents(error) || error == RD_KAFKA_RESP_ERR__QUEUE_FULL;
}

}  // namespace penstock::kafka
