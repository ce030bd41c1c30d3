// Explains why an MQTT broker refuses a message of to_mqtt(). A broker closes the connection of a client that exceeds
// one of its limits, and MQTT 3.1.1 gives no reason for that. But a broker names its limits to a client that connects
// with MQTT 5. The functions here check a message against these limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <limits>
#include <string>
#include <string_view>

#include "penstock/error.hpp"

namespace penstock::mqtt {

// Holds the largest packet, the highest QoS, and whether the broker retains messages. The defaults apply if the broker
// names no limit.
struct Limits {
  std::uint32_t packet_bytes = std::numeric_limits<std::uint32_t>::max();
  std::uint8_t qos = 2;
  std::uint8_t retains = 1;
};

// Returns the size of a PUBLISH packet, according to sections 2.2.3 and 3.3 of MQTT 3.1.1.
inline std::size_t packet_bytes(std::string_view topic, std::string_view payload, int qos) {
  const std::size_t rest = 2 + topic.size() + (qos > 0 ? 2 : 0) + payload.size();
  std::size_t header = 2;
  for (std::size_t length = rest; length >= 128; length /= 128) ++header;
  return header + rest;
}

// Returns why the broker refuses a message, or null. `bytes` comes from packet_bytes(). A message that is too large is
// itself at fault, and gets an Error. The other reasons lie in the broker's settings, so they are Unavailable, which
// counts as an outage.
inline std::exception_ptr refusal(const Limits& limits, std::size_t bytes, int qos, bool retained) {
  if (bytes > limits.packet_bytes) {
    return std::make_exception_ptr(Error("to_mqtt(): the message has " + std::to_string(bytes) +
                                         " bytes with its topic and header, but the broker accepts at most " +
                                         std::to_string(limits.packet_bytes)));
  }
  if (qos > limits.qos) {
    return std::make_exception_ptr(Unavailable("to_mqtt(): the message has QoS " + std::to_string(qos) +
                                               ", but the broker offers at most QoS " + std::to_string(limits.qos)));
  }
  if (retained && limits.retains == 0) {
    return std::make_exception_ptr(
        Unavailable("to_mqtt(): the message is to be retained, but the broker does not retain messages"));
  }
  return nullptr;
}

}  // namespace penstock::mqtt
