// Finds the partitions of a from_kafka() source on a background thread, so that the source soon notices added ones. If
// the source does not join its consumer group, the thread also finds each partition's *start*, its first offset to
// read.
//
// The thread works in *rounds*. Each lists the topics, and *publishes* its results, which adds them to the Findings
// that take() returns.
//
// If the group keeps the offsets, as for a shard without persist(), librdkafka finds the starts. Otherwise a partition
// starts at its saved offset, if it has one. A topic without any saved offsets is *new*. Its partitions start at the
// group's commits, or else as auto_offset_reset says. All other partitions start at their beginning: they were added
// later, or they fill a table. A *logical offset* is a negative constant of librdkafka, such as RD_KAFKA_OFFSET_END,
// that stands for a real one.
#include "runtime/connectors/kafka/partitions/partition_finder.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "runtime/connectors/kafka/brokers.hpp"
#include "runtime/connectors/kafka/offsets/commit_marks.hpp"
#include "runtime/connectors/kafka/partitions/partition_list.hpp"
#include "runtime/connectors/kafka/shards/common_start.hpp"
#include "runtime/connectors/kafka/shards/share.hpp"
#include "runtime/connectors/kafka/temporary_errors.hpp"

namespace penstock::kafka {
namespace {

// The timeout of a request to the brokers, and then the time that a round is expected to take if they answer.
constexpr Duration kLookupTimeout = std::chrono::seconds{10};
constexpr Duration kUsualLookup = std::chrono::milliseconds{300};

bool lacks_offset(const Commit& start) { return start.offset < 0; }

bool is_temporary(rd_kafka_resp_err_t error) {
  return is_of_the_connection(error) || is_of_a_busy_partition(error) || error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN;
}

std::string problem_text(const std::string& topic, rd_kafka_resp_err_t error) {
  if (error != RD_KAFKA_RESP_ERR__NO_OFFSET) return "the topic " + topic + " is not available: " + text_of(error);
  return "the topic " + topic +
         " has a partition without a saved or committed offset, and auto_offset_reset is \"error\". Commit an offset "
         "for each partition, or change that option";
}

TopicSize ask_for_size(rd_kafka_t* client, const std::string& name) {
  const TopicHandle topic(rd_kafka_topic_new(client, name.c_str(), nullptr));
  if (!topic) return {.error = rd_kafka_last_error()};
  Metadata metadata;
  if (const auto failed = ask_for_metadata(client, topic.get(), kLookupTimeout, metadata)) return {.error = failed};
  return size_in(*metadata, name);
}

}  // namespace

PartitionFinder::PartitionFinder(rd_kafka_t* client, SharedClient lookups, const ConsumerSetup& setup, Task task,
                                 std::shared_ptr<EventFd> wake)
    : client_(client),
      lookups_(std::move(lookups)),
      wake_(std::move(wake)),
      task_(std::move(task)),
      is_member_(!task_.saved && task_.shard.count == 1),
      group_(setup.options.group),
      reset_(setup.reset_offset()),
      first_pause_(setup.options.reconnect.first_pause),
      interval_(setup.look_interval(task_.has_event_time)) {
  for (const std::string& name : setup.topics) {
    if (!name.starts_with('^')) topics_[name].is_named = true;
  }
  for (const Commit& next : task_.saved.value_or(std::vector<Commit>())) {
    if (const auto topic = topics_.find(next.topic); topic != topics_.end())
      topic->second.offsets[next.partition] = next.offset;
  }
  thread_.start([this] {
    run();
    topics_.clear();
    lookups_.reset();
  });
}

void PartitionFinder::assigned(const std::set<PartitionKey>& partitions) {
  const detail::MutexLock lock(mutex_);
  for (const auto& [topic, number] : partitions) assigned_topics_.insert(topic);
  findings_.sizes.reset();  // they are older than the assignment
  thread_.wake();
}

PartitionFinder::Findings PartitionFinder::take() {
  const detail::MutexLock lock(mutex_);
  return std::exchange(findings_, {});
}

// Repeats the rounds until stop(). A round that fails is repeated after a short pause, which doubles up to `interval_`.
void PartitionFinder::run() {
  for (Duration retry_pause = first_pause_;;) {
    const auto failed = list_topics();
    if (thread_.is_stopping()) return;
    // The rest of the round depends on whether the consumer is a member of its group. It is skipped during an outage.
    const bool must_retry = is_temporary(failed) || !(is_member_ ? report_sizes() : find_starts());
    // The consumer takes no messages while the next round is overdue (next_look_ends). After a failed lookup, the next
    // one therefore gets its whole timeout. Otherwise a consumer that still reaches the brokers would wait for each
    // timeout of this thread.
    const Duration next_lookup = failed != RD_KAFKA_RESP_ERR_NO_ERROR ? kLookupTimeout : kUsualLookup;
    publish({.next_look_ends = std::chrono::steady_clock::now() + interval_ + next_lookup});
    retry_pause = std::min(retry_pause, interval_);
    if (!thread_.pause(must_retry ? retry_pause : interval_)) return;
    retry_pause = must_retry ? 2 * retry_pause : first_pause_;
  }
}

// Updates the size of each watched topic. It forgets deleted topics that only a pattern had matched.
rd_kafka_resp_err_t PartitionFinder::list_topics() {
  std::erase_if(topics_, [](const auto& entry) {
    return !entry.second.is_named && entry.second.size.error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
  });
  {
    const detail::MutexLock lock(mutex_);
    for (const std::string& name : std::exchange(assigned_topics_, {})) topics_.try_emplace(name);
  }
  if (topics_.empty()) return RD_KAFKA_RESP_ERR_NO_ERROR;
  for (auto& [name, topic] : topics_) {
    if (!topic.handle) topic.handle.reset(rd_kafka_topic_new(lookups_.get(), name.c_str(), nullptr));
  }
  Metadata metadata;
  const auto failed = ask_for_metadata(lookups_.get(), nullptr, kLookupTimeout, metadata);
  for (auto& [name, topic] : topics_) topic.size = metadata ? size_in(*metadata, name) : TopicSize{.error = failed};
  return failed;
}

// Runs a round for a member of a group: publishes the sizes of the topics, and triggers a rebalance if one has grown.
// Returns false if the round must be repeated soon.
bool PartitionFinder::report_sizes() {
  Findings news;
  news.sizes.emplace();
  bool has_grown = false;
  for (auto& [name, topic] : topics_) {
    if (is_temporary(topic.size.error)) return false;
    (*news.sizes)[name] = topic.size.partitions;
    // `told` begins at the first size that is seen. It also follows a topic that has shrunk, so that later growth
    // shows.
    topic.told = std::min(topic.told.value_or(topic.size.partitions), topic.size.partitions);
    has_grown = has_grown || topic.size.partitions > *topic.told;
  }
  publish(news);
  if (!has_grown) return true;
  // Only a request for all topics makes librdkafka begin a rebalance at once.
  Metadata ignored;
  if (ask_for_metadata(client_, nullptr, kLookupTimeout, ignored, true) != RD_KAFKA_RESP_ERR_NO_ERROR) return false;
  for (auto& [name, topic] : topics_) topic.told = topic.size.partitions;
  return true;
}

// Runs a round for a consumer that does not join its group: publishes the starts of the partitions that it does not
// read yet. Returns false if the round must be repeated soon.
bool PartitionFinder::find_starts() {
  if (task_.table_time > 0) check_age_of_table();
  bool is_complete = true;
  bool must_retry = false;
  std::map<std::string, std::int32_t> sizes;
  for (auto& [name, topic] : topics_) {
    if (thread_.is_stopping()) return true;
    const std::size_t own = partitions_of(task_.shard, topic.size.partitions).size();
    if (topic.size.partitions > 0) {
      sizes[name] = topic.size.partitions;
      topic.was_empty = topic.was_empty || own == 0;
    }
    // `own` counts the partitions that this shard must read. If some have no start yet, look_at() finds those starts.
    const bool has_grown = topic.started.size() < own;
    const auto error = has_grown ? look_at(name, topic) : topic.size.error;
    must_retry = must_retry || error != RD_KAFKA_RESP_ERR_NO_ERROR;
    // `is_complete` stays true only if nothing needs to wait for further partitions. A table waits for a topic that has
    // not started, whatever the error. The watermark waits only if the error may end by itself. Any other error is
    // reported once.
    if (task_.table.exists() && error != RD_KAFKA_RESP_ERR_NO_ERROR && topic.started.empty()) is_complete = false;
    if (may_come_back(topic, error) || is_temporary(error)) {
      is_complete = is_complete && !has_grown && !topic.started.empty();
    } else if (std::exchange(topic.reported, error) != error && error != RD_KAFKA_RESP_ERR_NO_ERROR) {
      publish({.problems = {{error, problem_text(name, error)}}});
    }
  }
  publish({.is_complete = is_complete, .sizes = std::move(sizes)});
  return !must_retry;
}

// Returns true for a topic that was known and has been missing for less than Brokers::kLongestStart. That is not
// reported yet, because a broker that is starting may not know its topics.
bool PartitionFinder::may_come_back(Topic& topic, rd_kafka_resp_err_t error) {
  if (!is_of_a_missing_topic(error) || (topic.started.empty() && topic.offsets.empty())) {
    topic.missing_since.reset();
    return false;
  }
  const TimePoint now = std::chrono::steady_clock::now();
  if (!topic.missing_since) topic.missing_since = now;
  return now - *topic.missing_since < Brokers::kLongestStart;
}

// Checks whether a saved table may have missed deletions, because their messages (tombstones) have expired since it was
// up to date. If so, it gives a notice, and makes the source read the whole table again where that is possible. The
// check runs once, before any partition starts.
void PartitionFinder::check_age_of_table() {
  if (std::ranges::all_of(topics_, [](const auto& entry) { return entry.second.size.partitions == 0; })) return;
  const detail::EventNanos time = std::exchange(task_.table_time, 0);
  std::vector<Commit> offsets;
  for (const auto& [name, topic] : topics_) {
    for (const auto& [number, offset] : topic.offsets) offsets.push_back({name, number, offset});
  }
  if (offsets.empty()) return;
  const ExpiredTombstones expired = find_expired_tombstones(lookups_.get(), offsets, time);
  if (expired.topic.empty()) return;
  // The table may also have rows from topics that the source no longer reads. Reading again would lose these rows.
  const bool has_other_topics = task_.saved && task_.saved->size() > offsets.size();
  const bool reloads = task_.table.can_reload && expired.topics_have_all_rows && !has_other_topics;
  if (reloads) {
    for (auto& [name, topic] : topics_) topic.offsets.clear();
  }
  const char* const age = expired.are_settings_known ? "" : "a day, and the brokers do not tell ";
  const char* const result =
      reloads ? "The source reads the whole table again"
              : "Their rows stay in the table. To drop them, start afresh with PENSTOCK_START_AFRESH=1";
  publish(
      {.notices = {"the table of '" + task_.table.look_up + "' is older than " + age +
                   "delete.retention.ms of the topic " + expired.topic + ", so tombstones may have expired. " + result},
       .reloads_table = reloads,
       .has_stale_rows = !reloads});
}

// Finds and publishes the starts of a topic's partitions. The partitions of a new topic start together or not at all.
// Otherwise the next run would take the rest for partitions that were added later.
rd_kafka_resp_err_t PartitionFinder::look_at(const std::string& name, Topic& topic) {
  const TopicSize size = ask_for_size(client_, name);  // so that the consumer's client knows the partitions
  if (size.error != RD_KAFKA_RESP_ERR_NO_ERROR) return size.error;
  if (size.partitions < topic.size.partitions) return RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;  // this broker is behind
  Findings known;  // the partitions that have a saved offset, or whose offset the group keeps
  Findings added;  // the partitions whose offset must be found
  // "latest" would skip the first messages of a partition that was added during this run.
  const bool reads_all = reset_ == RD_KAFKA_OFFSET_END && (!topic.started.empty() || topic.was_empty);
  const bool is_new_topic = topic.offsets.empty() && !topic.was_empty && !task_.table.reads_all;
  // With "latest", all shards must begin a new topic at the same moment (common_start.hpp).
  if (is_new_topic && reset_ == RD_KAFKA_OFFSET_END && task_.shard.count > 1) {
    const CommonStart start{name, size.partitions, task_.start_of_shards};
    if (const auto failed = commit_common_start(client_, start, kLookupTimeout, known.notices)) return failed;
  }
  // Sort this shard's partitions into `known` and `added`. Without `task_.saved`, the group keeps the offsets, so each
  // partition gets a logical offset and counts as known.
  for (const std::int32_t number : partitions_of(task_.shard, size.partitions)) {
    if (!task_.saved) topic.offsets[number] = reads_all ? RD_KAFKA_OFFSET_BEGINNING : RD_KAFKA_OFFSET_STORED;
    if (const auto saved = topic.offsets.find(number); saved == topic.offsets.end()) {
      added.starts.push_back({name, number, RD_KAFKA_OFFSET_BEGINNING});
    } else if (topic.started.insert(number).second) {
      known.starts.push_back({name, number, saved->second});
    }
  }
  // The known partitions start at once. The others follow when the brokers have told their offsets.
  if (!added.starts.empty()) known.is_complete = false;
  publish(known);
  if (added.starts.empty()) return RD_KAFKA_RESP_ERR_NO_ERROR;
  if (const auto failed = find_offsets(added, is_new_topic)) return failed;
  for (const Commit& start : added.starts) {
    topic.offsets[start.partition] = start.offset;
    topic.started.insert(start.partition);
  }
  publish(added);
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

// Replaces the logical offsets in `added.starts` by real ones. Only a new topic uses the commits of the group.
rd_kafka_resp_err_t PartitionFinder::find_offsets(Findings& added, bool is_new_topic) {
  if (is_new_topic) {
    if (const auto failed = take_commits(added)) return failed;
    if (reset_ == RD_KAFKA_OFFSET_INVALID && std::ranges::any_of(added.starts, lacks_offset))
      return RD_KAFKA_RESP_ERR__NO_OFFSET;
  }
  if (thread_.is_stopping()) return RD_KAFKA_RESP_ERR__DESTROY;
  std::vector<Commit> open = added.starts;
  std::erase_if(open, [](const Commit& start) { return !lacks_offset(start); });
  if (open.empty()) return RD_KAFKA_RESP_ERR_NO_ERROR;
  // In Kafka's protocol, the logical offsets for the beginning and the end are special timestamps.
  const PartitionList list = list_of(open);
  if (const auto failed = rd_kafka_offsets_for_times(client_, list.get(), timeout_in_ms(kLookupTimeout))) return failed;
  for (Commit& start : added.starts) {
    const auto* const answer = rd_kafka_topic_partition_list_find(list.get(), start.topic.c_str(), start.partition);
    if (answer == nullptr) continue;
    if (answer->err != RD_KAFKA_RESP_ERR_NO_ERROR) return answer->err;
    if (answer->offset < 0) return RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE;
    start.offset = answer->offset;
  }
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

// Sets each start to the group's commit, or else to auto_offset_reset. With "earliest", it ignores the commit of a
// snapshot, because that belongs to a state which this program does not have. With "latest" or "error", ignoring such a
// commit would read fewer messages, and not more.
rd_kafka_resp_err_t PartitionFinder::take_commits(Findings& added) {
  const PartitionList list = list_of(added.starts);
  if (const auto failed = rd_kafka_committed(client_, list.get(), timeout_in_ms(kLookupTimeout))) return failed;
  // These two select the notices below: a commit was ignored, or a commit makes the source skip earlier messages. The
  // common start of the shards counts as neither.
  bool starts_again = false;
  bool continues = false;
  for (Commit& start : added.starts) {
    start.offset = reset_;
    const auto* const commit = rd_kafka_topic_partition_list_find(list.get(), start.topic.c_str(), start.partition);
    if (commit == nullptr) continue;
    if (commit->err != RD_KAFKA_RESP_ERR_NO_ERROR) return commit->err;
    const bool is_ignored = reset_ == RD_KAFKA_OFFSET_BEGINNING && !mark_in(*commit).empty();
    if (commit->offset >= 0 && !is_ignored) start.offset = commit->offset;
    if (commit->offset > 0 && metadata_of(*commit) != kStartOfShards) (is_ignored ? starts_again : continues) = true;
  }
  const std::string begin = "the state file has no offsets for the topic " + added.starts.front().topic;
  if (starts_again && !task_.is_read_by_all) {
    added.notices.push_back(begin + ", so the source reads it from its beginning. The commits of the group " + group_ +
                            " belong to a state that was removed, or to another instance. " + kAdviceOnShards);
  }
  if (continues) {
    added.notices.push_back(begin + ", so the source starts at the commits of the group " + group_ +
                            ". The state does not include earlier messages. To read them too, remove the state file "
                            "and the output, and use a new group with auto_offset_reset \"earliest\"");
  }
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

// Adds the news to the findings for take(), and wakes the consumer. Lists grow, and single values are replaced.
void PartitionFinder::publish(const Findings& news) {
  const auto append = [](auto& all, const auto& more) { all.insert(all.end(), more.begin(), more.end()); };
  const detail::MutexLock lock(mutex_);
  append(findings_.starts, news.starts);
  append(findings_.problems, news.problems);
  append(findings_.notices, news.notices);
  if (news.is_complete) findings_.is_complete = news.is_complete;
  if (news.reloads_table) findings_.reloads_table = true;
  if (news.sizes) findings_.sizes = news.sizes;
  if (news.next_look_ends) findings_.next_look_ends = news.next_look_ends;
  wake_->notify();
}

}  // namespace penstock::kafka
