// Measures the *lag* of a from_kafka() source for the dashboard: how many messages it has yet to read. That is the
// distance from the consumer's position to the end of each partition, added up. For example, a partition that ends at
// offset 120 and is read up to 100 has a lag of 20.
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

// Keeps the latest lag of each partition. The Inspector's thread measures it, and reports read it. It asks the brokers
// for the ends, because the ends that librdkafka remembers stand still while a slow stream makes it fetch nothing. The
// class is thread-safe.
class Lag {
 public:
  using Offsets = std::map<PartitionKey, std::int64_t>;

  // `reset_offset` is the result of ConsumerSetup::reset_offset().
  explicit Lag(std::int64_t reset_offset) : reset_offset_(reset_offset) {}

  // Notes the first offset of a consumer that chooses its own start, instead of the commit of its group.
  void starts_at(const PartitionKey& partition, std::int64_t offset);
  // Returns whether a dashboard wants a new figure. A program without a dashboard sends no requests for the lag.
  bool is_due() const;
  // Asks the brokers through the client `lookups`, and blocks meanwhile. A partition whose leader does not answer keeps
  // its last figure.
  void measure(rd_kafka_t* consumer, rd_kafka_t* lookups, const std::set<PartitionKey>& partitions,
               const std::function<bool()>& is_stopping);
  // Drops all figures. Call it when the consumer stops.
  void forget();
  // Puts the total lag into the report, unless no partition has a figure. The first call turns the measuring on.
  void add_to(detail::NodeReport& report);
  // Sets the number of messages that the source has taken from librdkafka, but holds back. They count as lag.
  void set_read_ahead(std::uint64_t messages) { read_ahead_.store(messages, std::memory_order_relaxed); }

 private:
  bool add_starts(rd_kafka_t* lookups, const Offsets& ends, Offsets& positions);

  const std::int64_t reset_offset_;
  std::atomic<std::uint64_t> read_ahead_{0};
  std::atomic<bool> is_wanted_{false};  // add_to() has been called
  mutable detail::Mutex mutex_;
  Offsets starts_ PENSTOCK_GUARDED_BY(mutex_);    // used until the consumer has a position
  Offsets messages_ PENSTOCK_GUARDED_BY(mutex_);  // the lag of each partition
  TimePoint measured_ PENSTOCK_GUARDED_BY(mutex_) = TimePoint::min();
  std::uint64_t held_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // read_ahead_ at the time of measured_
};

}  // namespace penstock::kafka
