// Keeps the next offset of each partition for a source that does not rely on the commits of its group. That is a source
// in a persisted graph, whose snapshots save these offsets, or one that only feeds tables.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/connectors/kafka/consumer_setup.hpp"
#include "runtime/connectors/kafka/offset_tracker.hpp"
#include "runtime/connectors/kafka/offsets/group_commits.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::kafka {

// Tracks how far one partition has been emitted. Messages are taken from librdkafka and emitted in the same order. A
// batch holds them in between, and next() does not pass a held message. Use it on the loop's thread.
class PartitionPosition {
 public:
  explicit PartitionPosition(std::int64_t next) : next_(next) {}

  // All messages before this offset have been emitted, and no others.
  std::int64_t next() const { return next_; }

  void taken(std::int64_t offset) {
    ++held_;
    read_ = offset + 1;
  }
  void emitted(std::int64_t offset) { next_ = --held_ == 0 ? read_ : offset + 1; }
  // Moves to the end of the partition, which may be beyond the last message because of transaction markers or deleted
  // messages.
  void reached_end(std::int64_t offset) { (held_ == 0 ? next_ : read_) = offset; }

 private:
  std::int64_t next_;
  std::int64_t read_ = 0;  // becomes next_ when no message is held
  std::size_t held_ = 0;
};

// Holds the PartitionPosition of all partitions of a source, and saves them. After each snapshot, it also commits them
// to the group. The object outlives stop(). Use it on the loop's thread.
class Positions {
 public:
  explicit Positions(std::shared_ptr<const ConsumerSetup> setup) : setup_(std::move(setup)) {}

  // Saves a count, and then the topic, the number and the next offset of each partition.
  void saves(SavedState& saved);

  // Returns the next offset of each partition. That includes topics that the source no longer reads, because a later
  // version of the program may read them again.
  std::vector<Commit> all() const;
  // Notes that the source begins to read a partition at this offset.
  void start_at(const Commit& start);
  // Notes a partition that does not exist yet. A later run then reads all of it, instead of taking its topic for a new
  // one.
  void expect(const std::string& topic, std::int32_t partition);
  // Begins a snapshot if there is a new offset that another run would not find again, as with "latest".
  void save_new_starts();
  bool is_empty() const { return partitions_.empty(); }
  bool is_persisted() const { return node_ != nullptr && node_->snapshotter() != nullptr; }
  // Returns null for an unknown partition. The result stays valid as long as this object exists.
  PartitionPosition* find(const std::string& topic, std::int32_t partition);

  // Returns the beginning of the marks (commit_marks.hpp) that the commits of this graph's snapshots have.
  std::string own_mark() const;
  const std::shared_ptr<detail::Lease>& lease() const { return lease_; }
  // A snapshot does not wait for its commit if the brokers did not answer at the end of the last run.
  void set_brokers_are_away(bool are_away) { brokers_are_away_ = are_away; }
  GroupCommits::Problem take_commit_problem() { return commits_ ? commits_->take_problem() : GroupCommits::Problem(); }

 private:
  void refuse_patterns(SavedState& saved) const;
  void load(SavedState& saved);
  void warn_of_other_topics() const;
  void commit_after(SavedState& saved, std::vector<Commit> offsets) const;

  const std::shared_ptr<const ConsumerSetup> setup_;
  std::map<std::pair<std::string, std::int32_t>, PartitionPosition> partitions_;
  std::set<std::pair<std::string, std::int32_t>> started_;
  std::shared_ptr<GroupCommits> commits_;  // null until the source has read a partition
  detail::NodeBase* node_ = nullptr;
  std::shared_ptr<detail::Lease> lease_;
  bool has_new_starts_ = false;
  bool brokers_are_away_ = false;
};

}  // namespace penstock::kafka
