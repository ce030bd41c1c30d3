// Destroys consumers without the crash of librdkafka's issue 3608.
//
// The end of a group disconnects the thread of its coordinator. That thread then asks another broker for metadata. If
// the client destroys this broker at the same time, the program aborts.
#pragma once

#include <librdkafka/rdkafka.h>

namespace penstock::kafka {

// Prepares the client that is created from `conf` for destroy_consumer().
void watch_coordinator(rd_kafka_conf_t* conf);

// Closes the group, waits up to a second for the thread of the coordinator, and destroys the client. Closing waits for
// commits in flight. A member of a group must have left it.
void destroy_consumer(rd_kafka_t* client);

}  // namespace penstock::kafka
