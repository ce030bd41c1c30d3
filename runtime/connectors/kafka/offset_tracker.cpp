#include "runtime/connectors/kafka/offset_tracker.hpp"

#include <algorithm>
#include <utility>

namespace penstock::kafka {

OffsetTracker::OffsetTracker() : releases_(std::make_shared<TokenReleases>()) {}

void OffsetTracker::restart(std::size_t limit, std::function<void()> wake) {
  limit_ = limit;
  releases_->wake_with(std::move(wake));
  for (auto next = partitions_.begin(); next != partitions_.end();) {
    const PartitionKey key = next->first;
    suspend(key);
    next = partitions_.upper_bound(key);
  }
  undelivered_.reset();
}

void OffsetTracker::assign(const PartitionKey& key) {
  take_failures();
  if (Partition* in = find(key); in != nullptr && in->phase == Phase::kSuspended) {
    in->phase = Phase::kResumed;
    in->taken = kNone;
    outstanding_ += in->outstanding();
    --suspended_;
    return;
  }
  revoke(key);
  partitions_.try_emplace(key);
}

void OffsetTracker::revoke(const PartitionKey& key) {
  Partition* in = find(key);
  if (in == nullptr) return;
  drop_unemitted(*in);
  outstanding_ -= in->outstanding();
  if (in->phase == Phase::kSuspended) --suspended_;
  partitions_.erase(key);
}

void OffsetTracker::suspend(const PartitionKey& key) {
  take_failures();
  Partition* in = find(key);
  if (in == nullptr || in->phase == Phase::kSuspended) return;
  drop_unemitted(*in);
  update(*in);
  const bool is_committed = in->runs.empty() && in->ready.end <= std::max(in->committed, in->resumed_at);
  if (is_committed || in->has_failed || suspended_ == kMostSuspended) return revoke(key);
  outstanding_ -= in->outstanding();
  in->phase = Phase::kSuspended;
  ++suspended_;
}

void OffsetTracker::drop_unemitted(Partition& in) {
  outstanding_ -= in.outstanding();
  for (auto run = in.runs.rbegin(); run != in.runs.rend() && !(*run)->is_emitted(); ++run) {
    (*run)->revoke();
    in.added = (*run)->whole();
  }
  outstanding_ += in.outstanding();
}

std::size_t OffsetTracker::room_for(std::size_t wanted) {
  const auto room = [&] { return std::min(wanted, limit_ - std::min(outstanding_, limit_)); };
  if (room() < std::min<std::size_t>(wanted, MessageRun::kLongest)) update_all();
  if (room() > 0) return room();
  releases_->await_next();
  update_all();
  return room();
}

std::size_t OffsetTracker::rest_of_share(const PartitionKey& key) {
  const Partition* const in = find(key);
  if (in == nullptr || in->phase == Phase::kSuspended) return 0;
  const std::size_t share = limit_ / (partitions_.size() - suspended_);
  return share - std::min(in->outstanding(), share);
}

std::size_t OffsetTracker::unreleased() {
  releases_->await_next();
  update_all();
  std::size_t tokens = 0;
  for (const auto& [key, in] : partitions_) {
    for (const auto& run : in.runs) tokens += run->held_tokens();
  }
  return tokens;
}

void OffsetTracker::take_failures() {
  if (!releases_->has_failures()) return;
  const TokenReleases::Failures failures = releases_->take_failures();
  std::vector<PartitionKey> suspended;
  for (auto& [key, in] : partitions_) {
    const auto failure = failures.find(in.sequence);
    if (failure == failures.end()) continue;
    in.has_failed = true;
    rewound_.insert(key);
    if (in.phase == Phase::kSuspended) suspended.push_back(key);
    for (auto run = in.runs.begin(); run != in.runs.end() && !undelivered_ && in.phase != Phase::kSuspended; ++run) {
      if (const std::int64_t offset = (*run)->offset_of(failure->second); offset >= 0)
        undelivered_ = Commit{key.first, key.second, offset};
    }
  }
  for (const PartitionKey& key : suspended) revoke(key);
}

bool OffsetTracker::is_repeated(const PartitionKey& key, std::int64_t offset, std::uint64_t checksum) {
  Partition* in = find(key);
  if (in == nullptr || in->phase == Phase::kReading || in->phase == Phase::kSuspended) return false;
  if (in->phase == Phase::kResumed) {
    // The offsets of the group were reset, or the topic was created again.
    if (offset < std::max(in->committed, in->start) || (offset == in->start && checksum != in->start_checksum)) {
      assign(key);
      rewound_.insert(key);
      return false;
    }
    in->resumed_at = offset;
  }
  in->phase = offset < in->added.end ? Phase::kRepeating : Phase::kReading;
  return in->phase == Phase::kRepeating;
}

std::shared_ptr<TrackedRun> OffsetTracker::add(const MessageRun& messages, std::uint64_t checksum) {
  Partition* in = find(messages.partition());
  if (in == nullptr || in->phase == Phase::kSuspended) return nullptr;
  update(*in);
  if (const std::int64_t offset = messages.front().offset; in->start == kNone || offset < in->added.end) {
    in->start = offset;
    in->start_checksum = checksum;
    in->resumed_at = kNone;
  }
  auto run =
      std::make_shared<TrackedRun>(messages, releases_, detail::TokenRank{in->sequence, in->next_token}, in->added);
  in->next_token += run->positions();
  in->added = run->whole();
  outstanding_ += messages.size();
  return in->runs.emplace_back(std::move(run));
}

// A window may hold the first run for a day. So the finished runs after it are dropped too, whenever their number has doubled.
void OffsetTracker::update(Partition& in) {
  constexpr std::size_t kFewRuns = 16;
  while (!in.runs.empty() && in.runs.front()->is_finished()) in.runs.pop_front();
  in.runs_after_sweep = std::min(in.runs_after_sweep, in.runs.size());
  if (in.runs.size() >= 2 * in.runs_after_sweep + kFewRuns) {
    std::erase_if(in.runs, [](const auto& run) { return run->is_finished(); });
    in.runs_after_sweep = in.runs.size();
  }
  outstanding_ -= in.outstanding();
  in.ready = in.runs.empty() ? in.added : in.runs.front()->finished();
  outstanding_ += in.outstanding();
}

void OffsetTracker::update_all() {
  for (auto& [key, in] : partitions_) update(in);
}

std::vector<Commit> OffsetTracker::caught_up() {
  update_all();
  std::vector<Commit> all;
  for (const auto& [key, in] : partitions_) {
    if (in.phase == Phase::kSuspended || in.phase == Phase::kResumed) continue;
    if (in.runs.empty() && in.ready.end != kNone) all.push_back({key.first, key.second, in.ready.end});
  }
  return all;
}

void OffsetTracker::skip_to(const Commit& next) {
  Partition* in = find({next.topic, next.partition});
  if (in != nullptr && in->runs.empty() && in->added.end != kNone) in->added.end = std::max(in->added.end, next.offset);
}

std::vector<Commit> OffsetTracker::take_commits() {
  update_all();
  std::vector<Commit> commits;
  for (auto& [key, in] : partitions_) {
    const std::int64_t ready = in.ready.end;
    if (in.phase == Phase::kSuspended || in.phase == Phase::kResumed || ready <= in.resumed_at) continue;
    if (ready == kNone || ready == in.committed || ready == in.taken) continue;
    in.taken = ready;
    commits.push_back({key.first, key.second, ready});
  }
  return commits;
}

std::vector<Commit> OffsetTracker::take_all_commits() {
  for (auto& [key, in] : partitions_) in.taken = kNone;
  return take_commits();
}

void OffsetTracker::committed(const Commit& commit) {
  Partition* in = find({commit.topic, commit.partition});
  if (in == nullptr) return;
  in->committed = commit.offset;
  if (in->taken == commit.offset) in->taken = kNone;
}

void OffsetTracker::not_committed(const Commit& commit) {
  Partition* in = find({commit.topic, commit.partition});
  if (in != nullptr && in->taken == commit.offset) in->taken = kNone;
}

OffsetTracker::Partition* OffsetTracker::find(const PartitionKey& key) {
  const auto found = partitions_.find(key);
  return found == partitions_.end() ? nullptr : &found->second;
}

}  // namespace penstock::kafka
