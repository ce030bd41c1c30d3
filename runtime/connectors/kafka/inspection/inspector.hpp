// Asks the brokers the questions of a from_kafka() source that fetching messages does not answer reliably:
// - Where do the partitions end? The watermark needs to know which of them are caught up (assigned_partitions.hpp).
// - Do they still have the messages that were read? If not, the topic was created again (fingerprints.hpp).
// - Does another copy of the program commit offsets for them? Then each message is processed twice (commit_marks.hpp).
// - How far is the consumer behind? The dashboard shows that (lag.hpp).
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

// Repeats its questions in rounds on a thread of its own, because these requests of librdkafka block. The Consumer
// calls the public functions on the loop's thread, and collects the answers with take().
class Inspector {
 public:
  // Holds the end offsets that the leaders have reported. They count as current only until `valid_until`.
  struct Ends {
    std::map<PartitionKey, std::int64_t> offsets;  // lacks the partitions whose end is not known
    TimePoint valid_until;
  };
  // Holds the answers since the last take().
  struct Findings {
    std::optional<Ends> ends;  // only with event time
    std::vector<Comparison> compared;
    bool has_other_copy = false;  // true only once
  };

  // `client` comes from make_lookup_client(), and sends the questions. The inspector notifies `wake` after each round
  // and each comparison. It also measures the `lag` of `consumer`, which must outlive the inspector.
  Inspector(SharedClient client, const ConsumerSetup& setup, bool has_event_time, OtherCopies copies,
            std::shared_ptr<EventFd> wake, rd_kafka_t* consumer, std::shared_ptr<Lag> lag);

  // Sets the partitions that the next rounds ask about.
  void watch(std::set<PartitionKey> partitions);
  // Queues a comparison. Ask again for the same partition only after take() has returned the result.
  void compare(Comparison comparison);
  Findings take();
  // Stops sending requests. Returns false if one is still in flight after `patience`.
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
  OtherCopies copies_;       // belongs to the thread
  const Duration interval_;  // between two rounds
  // The longest time for which an end is withheld after an outage: the longest pause between two attempts to reconnect,
  // but at most 10 s.
  const Duration longest_grace_;

  // The next three members belong to the thread.
  std::map<PartitionKey, TimePoint> unknown_since_;  // since when the end of a partition is unknown
  std::map<PartitionKey, TimePoint> trusted_from_;   // when the end counts again after an outage
  bool has_seen_copy_ = false;

  detail::Mutex mutex_;
  std::set<PartitionKey> partitions_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<Comparison> requests_ PENSTOCK_GUARDED_BY(mutex_);
  Findings findings_ PENSTOCK_GUARDED_BY(mutex_);
  LookupThread thread_;
};

}  // namespace penstock::kafka
