// from_mqtt() with the option durable.
#pragma once

#include <string>
#include <vector>

#include "penstock/connectors/mqtt.hpp"

namespace penstock::mqtt {

// Throws Error if messages could be lost with these options.
Source<MqttMessage> make_durable_subscriber(std::vector<std::string> filters, const FromMqttOptions& options);

}  // namespace penstock::mqtt
