// Watches how many partitions the topics of a from_kafka() source have, so that the source soon notices an added one.
// Otherwise the watermark could pass the first messages of that partition.
//
// For a *member* of a consumer group, the finder triggers a rebalance when a topic grows. A consumer that does not join
// its group (with persist(), as a shard, or for a table) assigns partitions to itself. For it, the finder also finds
// each partition's *start*, the offset at which reading begins.
#pragma once

#include <librdkafka/rdkafka.h>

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
#include "runtime/connectors/kafka/inspection/lookup_thread.hpp"
#include "runtime/connectors/kafka/inspection/lookups.hpp"
#include "runtime/connectors/kafka/offset_tracker.hpp"
#include "runtime/connectors/kafka/tables/table_use.hpp"

namespace penstock::kafka {

// Asks the brokers regularly on a thread of its own, because these requests of librdkafka block, and repeats the
// requests that fail. The Consumer collects the results with take() on the loop's thread. Destroy the finder before the
// consumer's client.
class PartitionFinder {
 public:
  struct Problem {
    rd_kafka_resp_err_t error;
    std::string text;
  };
  // Holds the results since the last take().
  struct Findings {
    std::vector<Commit> starts;     // each partition occurs only once in the life of the finder
    std::vector<Problem> problems;  // a topic has a further one only if its error changes
    std::vector<std::string> notices;
    std::optional<bool> is_complete;  // each partition has its start, or its topic has a problem
    std::optional<std::map<std::string, std::int32_t>> sizes;  // the number of partitions of each topic
    std::optional<TimePoint> next_look_ends;                   // when the next round should be over
    // The source must read the table of its look_up() again from the beginning, so the saved offsets no longer count.
    bool reloads_table = false;
    bool has_stale_rows = false;  // The table may have missed deletions, and the last notice says so.
  };

  // Describes the source for which the finder works.
  struct Task {
    bool has_event_time = false;
    std::optional<std::vector<Commit>> saved;  // the known offsets, or nothing if the group keeps them
    Shard shard;
    std::int64_t start_of_shards = 0;  // when the first shard began: see Share::start()
    bool is_read_by_all = false;       // all shards read all partitions of this source
    TableUse table;
    detail::EventNanos table_time = 0;  // when a loaded table was up to date, or 0
  };

  // `client` is the consumer's own client, and `lookups` comes from make_lookup_client(). `wake` is notified when
  // take() has something to return.
  PartitionFinder(rd_kafka_t* client, SharedClient lookups, const ConsumerSetup& setup, Task task,
                  std::shared_ptr<EventFd> wake);

  // Call it when the group has assigned these partitions. Their topics are watched too, because they may match a
  // pattern.
  void assigned(const std::set<PartitionKey>& partitions);
  Findings take();
  // Stops sending requests. Returns false if one is still in flight after `patience`.
  bool stop(Duration patience) { return thread_.stop(patience); }

 private:
  // Holds what the thread knows about one topic.
  struct Topic {
    bool is_named = false;  // the program names it, instead of a pattern
    TopicHandle handle;     // belongs to the client lookups_
    TopicSize size;
    bool was_empty = false;                        // it has had no partition for this shard
    std::optional<std::int32_t> told;              // the size that the consumer's client knows
    std::map<std::int32_t, std::int64_t> offsets;  // saved or found
    std::set<std::int32_t> started;                // the partitions whose starts were published
    std::optional<TimePoint> missing_since;
    rd_kafka_resp_err_t reported = RD_KAFKA_RESP_ERR_NO_ERROR;  // the error of the last Problem
  };

  void run();
  rd_kafka_resp_err_t list_topics();
  bool report_sizes();
  bool find_starts();
  void check_age_of_table();
  static bool may_come_back(Topic& topic, rd_kafka_resp_err_t error);
  rd_kafka_resp_err_t look_at(const std::string& name, Topic& topic);
  rd_kafka_resp_err_t find_offsets(Findings& added, bool is_new_topic);
  rd_kafka_resp_err_t take_commits(Findings& added);
  void publish(const Findings& news);

  rd_kafka_t* const client_;
  SharedClient lookups_;  // the thread releases it, because that may block
  const std::shared_ptr<EventFd> wake_;
  Task task_;  // belongs to the thread
  const bool is_member_;
  const std::string group_;
  const std::int64_t reset_;    // auto_offset_reset as RD_KAFKA_OFFSET_BEGINNING, _END, or _INVALID for "error"
  const Duration first_pause_;  // before the first retry
  const Duration interval_;     // between two rounds
  std::map<std::string, Topic> topics_;  // belongs to the thread

  detail::Mutex mutex_;
  Findings findings_ PENSTOCK_GUARDED_BY(mutex_);
  std::set<std::string> assigned_topics_ PENSTOCK_GUARDED_BY(mutex_);
  LookupThread thread_;
};

}  // namespace penstock::kafka
