// Reads a message of librdkafka.
#pragma once

#include <librdkafka/rdkafka.h>

#include <string>

#include "runtime/connectors/kafka/runs/message_run.hpp"

namespace penstock::kafka {

inline constexpr std::int64_t kNoTimestamp = -1;

// The result points into the message, and has no headers.
MessageView view_of(const rd_kafka_message_t& message);
// Replaces `packed` with the headers, for MessageView::headers.
void pack_headers(const rd_kafka_message_t& message, std::string& packed);

// Like view_of(), with the timestamp that version 0.2.0 gives it, which wraps around. The checksums in its state files depend on that.
MessageView view_with_wrapped_time(const rd_kafka_message_t& message);

}  // namespace penstock::kafka
