// Implements from_mqtt() with the option `durable`. The source acknowledges a message to the broker only after its
// journal (journal.hpp) has the message on the disk, so a crash loses none.
#pragma once

#include <string>
#include <vector>

#include "penstock/connectors/mqtt.hpp"

namespace penstock::mqtt {

// Returns the source. Throws Error if messages could be lost with these options.
Source<MqttMessage> make_durable_subscriber(std::vector<std::string> filters, const FromMqttOptions& options);

}  // namespace penstock::mqtt
