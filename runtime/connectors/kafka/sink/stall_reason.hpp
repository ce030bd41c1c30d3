// Tells the user why to_kafka() is stuck although the brokers are reachable. If a partition has no leader or too few
// replicas in sync, librdkafka repeats its requests without reporting their errors. So the Producer asks for the cause
// here when it has waited long.
#pragma once

#include <librdkafka/rdkafka.h>

#include <string>

namespace penstock::kafka {

// Returns sentences for a notice, such as "orders [2] has no leader. Start the brokers that have its replicas", or
// general advice if it finds no cause. It asks the brokers, which blocks for up to a second.
std::string stall_reason(rd_kafka_t* client, const std::string& topic);

}  // namespace penstock::kafka
