// Commits a starting offset for each partition of a topic, so that all shards begin at the same moment if
// auto_offset_reset is "latest". Otherwise a shard that starts later would skip more messages than the others.
#include "runtime/connectors/kafka/shards/common_start.hpp"

#include <chrono>
#include <map>
#include <set>
#include <span>

#include "runtime/connectors/kafka/inspection/lookups.hpp"
#include "runtime/connectors/kafka/offsets/commit_marks.hpp"
#include "runtime/connectors/kafka/partitions/partition_list.hpp"
#include "runtime/connectors/kafka/temporary_errors.hpp"

namespace penstock::kafka {
namespace {

// Returns whether the first shard began so long ago that the current ends cannot stand for that moment.
bool is_long_ago(std::int64_t time) {
  constexpr auto kUsualStart = std::chrono::seconds{10};
  return time > 0 &&
         time < (std::chrono::system_clock::now() - kUsualStart).time_since_epoch() / std::chrono::milliseconds{1};
}

// Commits the offsets with the metadata kStartOfShards, and waits for the answer.
rd_kafka_resp_err_t commit_starts(rd_kafka_t* client, const std::map<PartitionKey, std::int64_t>& starts,
                                  Duration timeout) {
  const PartitionList list(rd_kafka_topic_partition_list_new(static_cast<int>(starts.size())));
  for (const auto& [key, offset] : starts) {
    auto& commit = *rd_kafka_topic_partition_list_add(list.get(), key.first.c_str(), key.second);
    commit.offset = offset;
    set_metadata(commit, kStartOfShards);
  }
  const Queue replies(rd_kafka_queue_new(client));
  if (const auto failed = rd_kafka_commit_queue(client, list.get(), replies.get(), nullptr, nullptr)) return failed;
  const Event reply(rd_kafka_queue_poll(replies.get(), timeout_in_ms(timeout)));
  return reply ? rd_kafka_event_error(reply.get()) : RD_KAFKA_RESP_ERR__TIMED_OUT;
}

}  // namespace

rd_kafka_resp_err_t commit_common_start(rd_kafka_t* client, const CommonStart& start, Duration timeout,
                                        std::vector<std::string>& notices) {
  std::set<PartitionKey> all;
  for (std::int32_t number = 0; number < start.partitions; ++number) all.emplace(start.topic, number);
  // The ends are read before the commits. So if two shards start together, neither commits a start after messages that
  // the other has read.
  auto starts = ask_for_bounds(client, all, RD_KAFKA_OFFSET_END, timeout);
  const PartitionList commits = list_of(all, RD_KAFKA_OFFSET_INVALID);
  if (const auto failed = rd_kafka_committed(client, commits.get(), timeout_in_ms(timeout))) return failed;
  std::set<PartitionKey> open;  // the partitions without a commit
  bool are_added = false;       // the open partitions were added after the first shard started
  for (const rd_kafka_topic_partition_t& commit : std::span(commits->elems, static_cast<std::size_t>(commits->cnt))) {
    if (commit.err != RD_KAFKA_RESP_ERR_NO_ERROR) return commit.err;
    if (commit.offset < 0) open.emplace(commit.topic, commit.partition);
    are_added = are_added || metadata_of(commit) == kStartOfShards;
  }
  if (open.empty()) return RD_KAFKA_RESP_ERR_NO_ERROR;
  // Choose the starts of the open partitions. So far, `starts` has their ends. Added partitions start at their
  // beginning instead. If the first shard began long ago, the others start at their first message since then.
  if (are_added) starts = ask_for_bounds(client, open, RD_KAFKA_OFFSET_BEGINNING, timeout);
  std::erase_if(starts, [&](const auto& entry) { return !open.contains(entry.first); });
  if (starts.size() < open.size()) return RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE;

  if (!are_added && is_long_ago(start.time)) {
    const PartitionList found = list_of(open, start.time);
    if (const auto failed = rd_kafka_offsets_for_times(client, found.get(), timeout_in_ms(timeout))) return failed;
    each(found.get(), [&](const rd_kafka_topic_partition_t& first) {
      if (first.err == RD_KAFKA_RESP_ERR_NO_ERROR && first.offset >= 0)
        starts[{first.topic, first.partition}] = first.offset;
    });
    notices.push_back("the group has no commit for " + name_of(*open.begin()) +
                      ". With \"latest\", the source starts at the first message whose timestamp is after the start of "
                      "the first shard");
  }
  // The caller retries after a lost connection. Any other error would come again, so it only gives a notice.
  const auto failed = commit_starts(client, starts, timeout);
  if (failed == RD_KAFKA_RESP_ERR_NO_ERROR || is_of_the_connection(failed)) return failed;
  notices.push_back("cannot commit the start of the topic " + start.topic + " (" + text_of(failed) +
                    "). With \"latest\", each shard skips the messages before its own first start");
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

}  // namespace penstock::kafka
