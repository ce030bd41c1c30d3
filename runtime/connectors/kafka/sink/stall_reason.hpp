// Explains why the brokers store nothing for a producer. librdkafka repeats such requests without reporting their
// errors.
#pragma once

#include <librdkafka/rdkafka.h>

#include <string>

namespace penstock::kafka {

// Returns sentences for a notice. Asks the brokers, which blocks for up to a second.
std::string stall_reason(rd_kafka_t* client, const std::string& topic);

}  // namespace penstock::kafka
