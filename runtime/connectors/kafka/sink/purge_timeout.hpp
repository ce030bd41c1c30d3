// How long a producer that ends waits until librdkafka has dropped its records.
#pragma once

#include <atomic>
#include <chrono>

namespace penstock::kafka {

// Only tests change it.
inline std::atomic<std::chrono::seconds> purge_timeout{std::chrono::seconds(5)};

}  // namespace penstock::kafka
