// Asks the brokers in the background what fetching does not tell a from_kafka() source: where its partitions end,
// whether a topic was created again, whether another program reads it too, and how far the source is behind.
#include "runtime/connectors/kafka/inspection/inspector.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "runtime/connectors/kafka/inspection/message_comparer.hpp"
#include "runtime/connectors/kafka/offsets/commit_marks.hpp"
#include "runtime/connectors/kafka/partitions/partition_list.hpp"

namespace penstock::kafka {
namespace {

// The timeout of one request to the brokers.
constexpr Duration kInspectionTimeout = std::chrono::seconds{3};
constexpr Duration kLifeOfEnds = std::chrono::milliseconds{1500};  // how long a reported end counts as current
// The longest time for which the end of a partition is withheld after an outage: see look_at_ends().
constexpr Duration kLongestGrace = std::chrono::seconds{10};
// A poll of the MessageComparer cannot be interrupted, so stop() can take this much longer.
constexpr Duration kComparerPatience = std::chrono::milliseconds{20};

}  // namespace

Inspector::Inspector(SharedClient client, const ConsumerSetup& setup, bool has_event_time, OtherCopies copies,
                     std::shared_ptr<EventFd> wake, rd_kafka_t* consumer, std::shared_ptr<Lag> lag)
    : client_(std::move(client)),
      wake_(std::move(wake)),
      consumer_(consumer),
      lag_(std::move(lag)),
      has_event_time_(has_event_time),
      copies_(std::move(copies)),
      interval_(setup.look_interval(has_event_time || copies_.are_watched())),
      longest_grace_(std::min<Duration>(setup.options.reconnect.longest_pause, kLongestGrace)) {
  thread_.start([this] {
    run();
    client_.reset();
  });
}

void Inspector::watch(std::set<PartitionKey> partitions) {
  const detail::MutexLock lock(mutex_);
  partitions_ = std::move(partitions);
}

void Inspector::compare(Comparison comparison) {
  const detail::MutexLock lock(mutex_);
  requests_.push_back(std::move(comparison));
  thread_.wake();
}

Inspector::Findings Inspector::take() {
  const detail::MutexLock lock(mutex_);
  return std::exchange(findings_, {});
}

// The function of the thread. It works on comparisons as soon as they are requested, and asks the other questions once
// in each interval.
void Inspector::run() {
  const auto now = &std::chrono::steady_clock::now;
  MessageComparer comparer(client_.get());
  TimePoint next_round = now() + interval_;
  while (thread_.pause(comparer.is_busy() ? Duration::zero() : next_round - now())) {
    const bool is_due = now() >= next_round;
    std::vector<Comparison> requests;
    std::set<PartitionKey> partitions;
    {
      const detail::MutexLock lock(mutex_);
      requests.swap(requests_);
      if (is_due) partitions = partitions_;
    }
    // Start the new comparisons, and pass on one that has finished.
    for (Comparison& request : requests) comparer.begin(std::move(request));
    if (auto done = comparer.poll(comparer.is_busy() ? kComparerPatience : Duration::zero())) {
      const detail::MutexLock lock(mutex_);
      findings_.compared.push_back(std::move(*done));
      wake_->notify();
    }
    // The rest is the round, which runs only once in each interval.
    if (!is_due) continue;
    if (!partitions.empty() && copies_.are_watched() && !has_seen_copy_) look_at_commits(partitions);
    if (!partitions.empty() && has_event_time_ && !thread_.is_stopping()) look_at_ends(partitions);
    next_round = now() + interval_;
    wake_->notify();
    // Measuring the lag uses the pause between two rounds. A slow broker can still delay the next round, by a second
    // for each request.
    const auto is_stopping = [this] { return thread_.is_stopping(); };
    if (lag_->is_due() && !is_stopping()) lag_->measure(consumer_, client_.get(), partitions, is_stopping);
  }
  lag_->forget();
}

// Asks where the partitions end. Just after an outage, an end is misleading: the producers have to reconnect too, and
// then write what they have stored. So the end is withheld for as long as the outage has taken, but at most for
// longest_grace_.
void Inspector::look_at_ends(const std::set<PartitionKey>& partitions) {
  const TimePoint asked = std::chrono::steady_clock::now();
  Ends ends{ask_for_bounds(client_.get(), partitions, RD_KAFKA_OFFSET_END, kInspectionTimeout), {}};
  const TimePoint now = std::chrono::steady_clock::now();
  ends.valid_until = now + kLifeOfEnds;
  // A partition's outage begins with the first request that gets no end, and is over with the first that gets one.
  std::erase_if(unknown_since_, [&](const auto& entry) { return !partitions.contains(entry.first); });
  for (const PartitionKey& partition : partitions) {
    if (!ends.offsets.contains(partition)) {
      unknown_since_.try_emplace(partition, asked);
    } else if (const auto outage = unknown_since_.extract(partition)) {
      trusted_from_[partition] = now + std::min(now - outage.mapped(), longest_grace_);
    }
  }
  // Withhold the ends that are not trusted yet.
  std::erase_if(trusted_from_, [now](const auto& entry) { return entry.second <= now; });
  for (const auto& [partition, time] : trusted_from_) ends.offsets.erase(partition);
  const detail::MutexLock lock(mutex_);
  findings_.ends = std::move(ends);
}

// Reads the group's commits, and looks in their metadata for signs of another copy of the program.
void Inspector::look_at_commits(const std::set<PartitionKey>& partitions) {
  const PartitionList list = list_of(partitions, RD_KAFKA_OFFSET_INVALID);
  if (rd_kafka_committed(client_.get(), list.get(), timeout_in_ms(kInspectionTimeout)) != RD_KAFKA_RESP_ERR_NO_ERROR)
    return;
  each(list.get(), [this](const rd_kafka_topic_partition_t& commit) {
    if (commit.err != RD_KAFKA_RESP_ERR_NO_ERROR) return;
    if (copies_.is_proof({commit.topic, commit.partition}, mark_in(commit))) has_seen_copy_ = true;
  });
  const detail::MutexLock lock(mutex_);
  findings_.has_other_copy = has_seen_copy_;
}

}  // namespace penstock::kafka
