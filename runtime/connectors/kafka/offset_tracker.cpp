#include "runtime/connectors/kafka/offset_tracker.hpp"

#include <algorithm>

namespace penstock::kafka {

void OffsetTracker::assign(const std::string& topic, std::int32_t partition) {
  if (Partition* in = find(topic, partition); in != nullptr && in->phase == Phase::kSuspended) {
    in->phase = Phase::kResumed;
    in->taken = kNone;
    outstanding_ += in->elements.size();
    --suspended_;
    return;
  }
  revoke(topic, partition);
  const auto assignment = ++last_assignment_;
  assignments_[{topic, partition}] = assignment;
  partitions_.emplace(assignment, Partition{topic, partition});
}

void OffsetTracker::revoke(const std::string& topic, std::int32_t partition) {
  const auto found = assignments_.find({topic, partition});
  if (found == assignments_.end()) return;
  const auto gone = partitions_.find(found->second);
  gone->second.phase == Phase::kSuspended ? --suspended_ : outstanding_ -= gone->second.elements.size();
  partitions_.erase(gone);
  assignments_.erase(found);
}

void OffsetTracker::suspend(const std::string& topic, std::int32_t partition) {
  Partition* in = find(topic, partition);
  if (in == nullptr || in->phase == Phase::kSuspended) return;
  const bool is_committed = in->elements.empty() && in->ready <= std::max(in->committed, in->resumed_at);
  if (is_committed || in->has_failed || suspended_ == kMostSuspended) return revoke(topic, partition);
  in->phase = Phase::kSuspended;
  outstanding_ -= in->elements.size();
  ++suspended_;
}

void OffsetTracker::restart(std::size_t limit) {
  limit_ = limit;
  const auto all = assignments_;
  for (const auto& [key, assignment] : all) {
    Partition& in = partitions_.at(assignment);
    while (!in.elements.empty() && in.first + in.elements.size() > in.emitted) {
      in.elements.pop_back();
      if (in.phase != Phase::kSuspended) --outstanding_;
    }
    suspend(key.first, key.second);
  }
}

bool OffsetTracker::is_repeated(const std::string& topic, std::int32_t partition, std::int64_t offset,
                                std::uint64_t checksum) {
  Partition* in = find(topic, partition);
  if (in == nullptr || in->phase == Phase::kReading || in->phase == Phase::kSuspended) return false;
  if (in->phase == Phase::kResumed) {
    // The offsets of the group were reset, or the topic was created again.
    if (offset < std::max(in->committed, in->start) || (offset == in->start && checksum != in->start_checksum)) {
      assign(topic, partition);
      return false;
    }
    in->resumed_at = offset;
  }
  in->phase = offset < in->end() ? Phase::kRepeating : Phase::kReading;
  return in->phase == Phase::kRepeating;
}

std::optional<OffsetTracker::Position> OffsetTracker::add(const std::string& topic, std::int32_t partition,
                                                          std::int64_t offset, std::uint64_t checksum) {
  const auto found = assignments_.find({topic, partition});
  if (found == assignments_.end()) return std::nullopt;
  Partition& in = partitions_.at(found->second);
  if (in.phase == Phase::kSuspended) return std::nullopt;
  if (in.start == kNone || offset < in.end()) {
    in.start = offset;
    in.start_checksum = checksum;
    in.resumed_at = kNone;
  }
  in.elements.push_back({offset, false});
  ++outstanding_;
  return Position{found->second, in.first + in.elements.size() - 1};
}

void OffsetTracker::emitted(const Position& position) {
  const auto found = partitions_.find(position.assignment);
  if (found != partitions_.end()) found->second.emitted = position.number + 1;
}

void OffsetTracker::failed(const Position& position) {
  const auto found = partitions_.find(position.assignment);
  if (found == partitions_.end()) return;
  Partition& in = found->second;
  in.has_failed = true;
  if (in.phase == Phase::kSuspended) revoke(std::string(in.topic), in.partition);
}

void OffsetTracker::done(const Position& position) {
  const auto found = partitions_.find(position.assignment);
  if (found == partitions_.end()) return;
  Partition& in = found->second;
  if (position.number < in.first) return;  // was done before
  in.elements[position.number - in.first].done = true;
  while (!in.elements.empty() && in.elements.front().done) {
    in.ready = in.elements.front().offset + 1;
    in.elements.pop_front();
    ++in.first;
    if (in.phase != Phase::kSuspended) --outstanding_;
  }
}

std::optional<Commit> OffsetTracker::offset_of(const Position& position) const {
  const auto found = partitions_.find(position.assignment);
  if (found == partitions_.end() || position.number < found->second.first) return std::nullopt;
  const Partition& in = found->second;
  if (in.phase == Phase::kSuspended) return std::nullopt;
  return Commit{in.topic, in.partition, in.elements[position.number - in.first].offset};
}

std::vector<Commit> OffsetTracker::caught_up() const {
  std::vector<Commit> all;
  for (const auto& [assignment, in] : partitions_) {
    if (in.phase == Phase::kSuspended || in.phase == Phase::kResumed) continue;
    if (in.elements.empty() && in.ready != kNone) all.push_back({in.topic, in.partition, in.ready});
  }
  return all;
}

void OffsetTracker::skip_to(const Commit& next) {
  Partition* in = find(next.topic, next.partition);
  if (in != nullptr && in->elements.empty() && in->ready != kNone && next.offset > in->ready) in->ready = next.offset;
}

std::vector<Commit> OffsetTracker::take_commits() {
  std::vector<Commit> commits;
  for (auto& [assignment, in] : partitions_) {
    if (in.phase == Phase::kSuspended || in.phase == Phase::kResumed || in.ready <= in.resumed_at) continue;
    if (in.ready == kNone || in.ready == in.committed || in.ready == in.taken) continue;
    in.taken = in.ready;
    commits.push_back({in.topic, in.partition, in.ready});
  }
  return commits;
}

std::vector<Commit> OffsetTracker::take_all_commits() {
  for (auto& [assignment, in] : partitions_) in.taken = kNone;
  return take_commits();
}

void OffsetTracker::committed(const Commit& commit) {
  Partition* in = find(commit.topic, commit.partition);
  if (in == nullptr) return;
  in->committed = commit.offset;
  if (in->taken == commit.offset) in->taken = kNone;
}

void OffsetTracker::not_committed(const Commit& commit) {
  Partition* in = find(commit.topic, commit.partition);
  if (in != nullptr && in->taken == commit.offset) in->taken = kNone;
}

OffsetTracker::Partition* OffsetTracker::find(const std::string& topic, std::int32_t partition) {
  const auto found = assignments_.find({topic, partition});
  return found == assignments_.end() ? nullptr : &partitions_.at(found->second);
}

}  // namespace penstock::kafka
