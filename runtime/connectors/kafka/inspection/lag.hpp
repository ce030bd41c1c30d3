// The lag of a consumer: how many offsets lie between its positions and the ends of its partitions.
#pragma once

#include <librdkafka/rdkafka.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <set>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/loop.hpp"
#include "runtime/connectors/kafka/partitions/partition_key.hpp"

namespace penstock::kafka {

// It asks the brokers for the ends. The ends that librdkafka remembers stand still while the stream is slow, because it
// then fetches nothing. Thread-safe.
class Lag {
 public:
  using Offsets = std::map<PartitionKey, std::int64_t>;

  // `reset_offset` is as in ConsumerSetup.
  explicit Lag(std::int64_t reset_offset) : reset_offset_(reset_offset) {}

  // For a consumer that chooses its own start, instead of the commit of its group.
  void starts_at(const PartitionKey& partition, std::int64_t offset);
  // Whether a dashboard wants a new figure. Other programs send no requests for it.
  bool is_due() const;
  // Blocks. `lookups` sends the requests. A partition whose leader does not answer keeps its last figure.
  void measure(rd_kafka_t* consumer, rd_kafka_t* lookups, const std::set<PartitionKey>& partitions,
               const std::function<bool()>& is_stopping);
  // Call it when the consumer stops.
  void forget();
  // Adds nothing unless a partition has a figure.
  void add_to(detail::NodeReport& report);
  // The messages that the source has taken from librdkafka, but holds back. Any thread.
  void set_read_ahead(std::uint64_t messages) { read_ahead_.store(messages, std::memory_order_relaxed); }

 private:
  bool add_starts(rd_kafka_t* lookups, const Offsets& ends, Offsets& positions);

  const std::int64_t reset_offset_;
  std::atomic<std::uint64_t> read_ahead_{0};
  std::atomic<bool> is_wanted_{false};
  mutable detail::Mutex mutex_;
  Offsets starts_ PENSTOCK_GUARDED_BY(mutex_);  // until the consumer has a position
  Offsets messages_ PENSTOCK_GUARDED_BY(mutex_);
  TimePoint measured_ PENSTOCK_GUARDED_BY(mutex_) = TimePoint::min();
  std::uint64_t held_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // read_ahead_ at that time
};

}  // namespace penstock::kafka
