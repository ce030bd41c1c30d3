#include "runtime/connectors/kafka/partition_finder.hpp"

#include <strings.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "runtime/connectors/kafka/partition_list.hpp"
#include "runtime/connectors/kafka/temporary_errors.hpp"

namespace penstock::kafka {
namespace {

constexpr int kLookupTimeoutMs = 10'000;

// librdkafka has checked the word, and knows several for each meaning.
Duration refresh_interval_of(const ConsumerSetup& setup) {
  const long milliseconds = number_of(setup.configure(), "topic.metadata.refresh.interval.ms");
  return milliseconds > 0 ? Duration(std::chrono::milliseconds(milliseconds)) : Duration(std::chrono::hours{1});
}

rd_kafka_resp_err_t list_partitions(rd_kafka_t* client, const std::string& name, std::vector<std::int32_t>& numbers) {
  const std::unique_ptr<rd_kafka_topic_t, Destroy<rd_kafka_topic_destroy>> topic(
      rd_kafka_topic_new(client, name.c_str(), nullptr));
  if (!topic) return rd_kafka_last_error();
  const rd_kafka_metadata_t* answer = nullptr;
  if (const auto failed = rd_kafka_metadata(client, 0, topic.get(), &answer, kLookupTimeoutMs)) return failed;
  const std::unique_ptr<const rd_kafka_metadata_t, Destroy<rd_kafka_metadata_destroy>> metadata(answer);
  if (metadata->topic_cnt != 1) return RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC;
  const rd_kafka_metadata_topic_t& found = metadata->topics[0];
  if (found.err != RD_KAFKA_RESP_ERR_NO_ERROR) return found.err;
  for (int i = 0; i < found.partition_cnt; ++i) numbers.push_back(found.partitions[i].id);
  return numbers.empty() ? RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE : RD_KAFKA_RESP_ERR_NO_ERROR;
}

bool lacks_offset(const Commit& start) { return start.offset < 0; }

// Calls rd_kafka_committed() or rd_kafka_offsets_for_times() for the partitions that lack an offset.
template <class Request>
rd_kafka_resp_err_t ask_for_offsets(rd_kafka_t* client, Request request, std::vector<Commit>& starts) {
  std::vector<Commit> open = starts;
  std::erase_if(open, [](const Commit& start) { return !lacks_offset(start); });
  if (open.empty()) return RD_KAFKA_RESP_ERR_NO_ERROR;
  const PartitionList list = list_of(open);
  if (const auto failed = request(client, list.get(), kLookupTimeoutMs)) return failed;
  for (Commit& start : starts) {
    const auto* const answer = rd_kafka_topic_partition_list_find(list.get(), start.topic.c_str(), start.partition);
    if (answer == nullptr) continue;
    if (answer->err != RD_KAFKA_RESP_ERR_NO_ERROR) return answer->err;
    if (answer->offset >= 0) start.offset = answer->offset;
  }
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

bool is_temporary(rd_kafka_resp_err_t error) {
  return is_of_the_connection(error) || is_of_a_busy_partition(error) || error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN;
}

std::string problem_text(const std::string& topic, rd_kafka_resp_err_t error) {
  if (error != RD_KAFKA_RESP_ERR__NO_OFFSET) return "the topic " + topic + " is not available: " + text_of(error);
  return "the topic " + topic +
         " has a partition without a saved or committed offset, and auto_offset_reset is \"error\". Commit an offset "
         "for each partition, or change that option";
}

}  // namespace

std::int64_t logical_offset_of(const std::string& auto_offset_reset) {
  const auto is = [&](const char* word) { return ::strcasecmp(auto_offset_reset.c_str(), word) == 0; };
  if (is("error")) return RD_KAFKA_OFFSET_INVALID;
  return is("latest") || is("largest") || is("end") ? RD_KAFKA_OFFSET_END : RD_KAFKA_OFFSET_BEGINNING;
}

PartitionFinder::PartitionFinder(rd_kafka_t* client, const ConsumerSetup& setup, const std::vector<Commit>& saved,
                                 std::shared_ptr<EventFd> wake)
    : client_(client),
      wake_(std::move(wake)),
      reset_(logical_offset_of(setup.options.auto_offset_reset)),
      first_pause_(setup.options.reconnect.first_pause),
      longest_pause_(std::min<Duration>(setup.options.reconnect.longest_pause, std::chrono::hours{1})),
      refresh_interval_(refresh_interval_of(setup)) {
  for (const std::string& name : setup.topics) topics_.try_emplace(name);
  for (const Commit& next : saved) {
    if (const auto topic = topics_.find(next.topic); topic != topics_.end())
      topic->second.offsets[next.partition] = next.offset;
  }
  thread_ = std::thread([this] {
    run();
    const detail::MutexLock lock(mutex_);
    has_ended_ = true;
    changed_.notify_all();
  });
}

PartitionFinder::~PartitionFinder() {
  stop(Duration::zero());
  thread_.join();
}

PartitionFinder::Findings PartitionFinder::take() {
  const detail::MutexLock lock(mutex_);
  return std::exchange(findings_, {});
}

bool PartitionFinder::stop(Duration patience) {
  detail::UniqueLock lock(mutex_);
  is_stopping_ = true;
  changed_.notify_all();
  return changed_.wait_for(lock.native(), patience, [this]() PENSTOCK_REQUIRES(mutex_) { return has_ended_; });
}

// Returns false after stop().
bool PartitionFinder::pause(Duration time) {
  detail::UniqueLock lock(mutex_);
  return !changed_.wait_for(lock.native(), time, [this]() PENSTOCK_REQUIRES(mutex_) { return is_stopping_; });
}

void PartitionFinder::run() {
  for (Duration retry_pause = first_pause_;;) {
    bool is_complete = true;
    bool must_retry = false;
    for (auto& [name, topic] : topics_) {
      if (!pause(Duration::zero())) return;
      const auto error = look_at(name, topic);
      must_retry = must_retry || error != RD_KAFKA_RESP_ERR_NO_ERROR;
      if (is_temporary(error)) {
        is_complete = false;
      } else if (std::exchange(topic.reported, error) != error && error != RD_KAFKA_RESP_ERR_NO_ERROR) {
        publish({.starts = {}, .problems = {{error, problem_text(name, error)}}});
      }
    }
    if (is_complete) publish({.starts = {}, .problems = {}, .is_complete = true});
    retry_pause = std::min(retry_pause, longest_pause_);
    if (!pause(must_retry ? retry_pause : refresh_interval_)) return;
    retry_pause = must_retry ? 2 * retry_pause : first_pause_;
  }
}

// The partitions of a new topic start together or not at all. Otherwise the next run would take the rest for partitions
// that were added later.
rd_kafka_resp_err_t PartitionFinder::look_at(const std::string& name, Topic& topic) {
  std::vector<std::int32_t> numbers;
  if (const auto failed = list_partitions(client_, name, numbers)) return failed;
  Findings known;
  Findings added;
  for (const std::int32_t number : numbers) {
    if (const auto saved = topic.offsets.find(number); saved == topic.offsets.end()) {
      added.starts.push_back({name, number, RD_KAFKA_OFFSET_BEGINNING});
    } else if (topic.started.insert(number).second) {
      known.starts.push_back({name, number, saved->second});
    }
  }
  if (!known.starts.empty()) publish(known);
  if (added.starts.empty()) return RD_KAFKA_RESP_ERR_NO_ERROR;
  if (const auto failed = find_offsets(added.starts, topic.offsets.empty())) return failed;
  for (const Commit& start : added.starts) {
    topic.offsets[start.partition] = start.offset;
    topic.started.insert(start.partition);
  }
  publish(added);
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

rd_kafka_resp_err_t PartitionFinder::find_offsets(std::vector<Commit>& starts, bool is_new_topic) {
  if (is_new_topic) {
    for (Commit& start : starts) start.offset = reset_;
    if (const auto failed = ask_for_offsets(client_, rd_kafka_committed, starts)) return failed;
    if (reset_ == RD_KAFKA_OFFSET_INVALID && std::ranges::any_of(starts, lacks_offset))
      return RD_KAFKA_RESP_ERR__NO_OFFSET;
  }
  if (!pause(Duration::zero())) return RD_KAFKA_RESP_ERR__DESTROY;
  // In Kafka's protocol, the logical offsets for the beginning and the end are special timestamps.
  if (const auto failed = ask_for_offsets(client_, rd_kafka_offsets_for_times, starts)) return failed;
  return std::ranges::any_of(starts, lacks_offset) ? RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE
                                                   : RD_KAFKA_RESP_ERR_NO_ERROR;
}

void PartitionFinder::publish(const Findings& news) {
  const detail::MutexLock lock(mutex_);
  findings_.starts.insert(findings_.starts.end(), news.starts.begin(), news.starts.end());
  findings_.problems.insert(findings_.problems.end(), news.problems.begin(), news.problems.end());
  findings_.is_complete = findings_.is_complete || news.is_complete;
  wake_->notify();
}

}  // namespace penstock::kafka
