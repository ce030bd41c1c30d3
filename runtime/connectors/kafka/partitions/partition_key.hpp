// Identifies a partition of a Kafka topic, as a key of maps and in messages.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

namespace penstock::kafka {

// A key is the name of the topic and the number of the partition.
using PartitionKey = std::pair<std::string, std::int32_t>;

// Returns a name such as "orders [0]".
inline std::string name_of(const PartitionKey& key) { return key.first + " [" + std::to_string(key.second) + "]"; }

}  // namespace penstock::kafka
