// Destroys Kafka consumers without triggering a race in librdkafka that aborts the program (its issue 3608).
//
// librdkafka has a thread for the *coordinator*, the broker that manages the consumer group. Closing the consumer
// disconnects that thread, which then asks another broker for metadata. If the client destroys its object for that
// broker at the same time, the program aborts. So destroy_consumer() first waits until the thread is idle.
#pragma once

#include <librdkafka/rdkafka.h>

namespace penstock::kafka {

// Installs hooks that follow the state of the coordinator's thread. Call it before the client is created from `conf`.
void watch_coordinator(rd_kafka_conf_t* conf);

// Closes the group, waits up to a second for the thread of the coordinator, and destroys the client. Closing waits for
// commits in flight. A member of a group must have left it.
void destroy_consumer(rd_kafka_t* client);

}  // namespace penstock::kafka
