// Asks the brokers about the partitions that a consumer reads: where they end, whether they still have the same
// messages, and whether another copy of the program commits offsets for them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/kafka/consumer_setup.hpp"
#include "runtime/connectors/kafka/event_fd.hpp"
#include "runtime/connectors/kafka/inspection/fingerprints.hpp"
#include "runtime/connectors/kafka/inspection/lag.hpp"
#include "runtime/connectors/kafka/inspection/lookup_thread.hpp"
#include "runtime/connectors/kafka/inspection/lookups.hpp"
#include "runtime/connectors/kafka/offsets/commit_marks.hpp"

namespace penstock::kafka {

// It has a thread, because these requests of librdkafka block.
class Inspector {
 public:
  struct Ends {
    std::map<PartitionKey, std::int64_t> offsets;  // lacks the partitions whose end is not known
    TimePoint valid_until;
  };
  struct Findings {
    std::optional<Ends> ends;  // only with event time
    std::vector<Comparison> compared;
    bool has_other_copy = false;  // true only once
  };

  // `wake`: notified after each round. It
  // measures the `lag` of `consumer`, which must outlive it.
  Inspector(SharedClient client, const ConsumerSetup& setup, bool has_event_time, OtherCopies copies,
            std::shared_ptr<EventFd> wake, rd_kafka_t* consumer, std::shared_ptr<Lag> lag);

  void watch(std::set<PartitionKey> partitions);
  // Ask again for a partition only after take() has returned the result.
  void compare(Comparison comparison);
  Findings take();
  // Sends no further request. Returns false if one is still in flight after this time.
  bool stop(Duration patience) { return thread_.stop(patience); }

 private:
  void run();
  void look_at_ends(const std::set<PartitionKey>& partitions);
  void look_at_commits(const std::set<PartitionKey>& partitions);

  SharedClient client_;  // the thread releases it, because that may block
  const std::shared_ptr<EventFd> wake_;
  rd_kafka_t* const consumer_;
  const std::shared_ptr<Lag> lag_;
  const bool has_event_time_;
  OtherCopies copies_;  // belongs to the thread
  const Duration interval_;
  const Duration longest_grace_;

  // These belong to the thread.
  std::map<PartitionKey, TimePoint> unknown_since_;  // the end of these partitions
  std::map<PartitionKey, TimePoint> trusted_from_;
  bool has_seen_copy_ = false;

  detail::Mutex mutex_;
  std::set<PartitionKey> partitions_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<Comparison> requests_ PENSTOCK_GUARDED_BY(mutex_);
  Findings findings_ PENSTOCK_GUARDED_BY(mutex_);
  LookupThread thread_;
};

}  // namespace penstock::kafka
