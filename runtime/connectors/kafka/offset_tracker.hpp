// Decides which offsets of a consumer's partitions can be committed. It uses no clock and no network.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/connectors/kafka/offsets/token_releases.hpp"
#include "runtime/connectors/kafka/offsets/tracked_run.hpp"

namespace penstock::kafka {

// The next offset that the group should read from a partition. All earlier ones are done.
struct Commit {
  std::string topic;
  std::int32_t partition;
  std::int64_t offset;

  friend bool operator==(const Commit&, const Commit&) = default;
};

// Runs of messages are added in the order of reading. Their offsets have gaps if a topic was compacted. A message is done
// when its token is released, which happens in any order and on any thread. In each partition, the messages before the first
// one that is not done can be committed. The tracker keeps only the runs with such a message.
//
// If a partition is assigned again after revoke(), it starts empty: messages from the earlier assignment are ignored.
// After suspend(), it continues with those that were emitted. The stream has these already, so they must not be emitted again.
//
// Use it on the loop's thread. Its tokens may outlive it.
class OffsetTracker {
 public:
  OffsetTracker();

  // Each run of the source calls it first. Suspends all partitions. `limit` is the most messages that cannot be committed
  // yet. `wake` runs on any thread when a token is released that was not done, or that the source waits for.
  void restart(std::size_t limit, std::function<void()> wake);

  void assign(const PartitionKey& key);
  void revoke(const PartitionKey& key);
  // Until the next assign(), the partition is not committed and does not count towards the limit. Drops the messages that
  // were not emitted.
  void suspend(const PartitionKey& key);

  // Returns for how many of the wanted messages there is room. After 0, the source waits for a token.
  std::size_t room_for(std::size_t wanted);
  // Returns how many messages the partition lacks to have its equal share of the limit.
  std::size_t rest_of_share(const PartitionKey& key);
  // Returns the number of tokens that are still held. The source then waits for one of them.
  std::size_t unreleased();
  // Returns how often such a wait has ended.
  std::size_t awaited_releases() const { return releases_->wakes(); }
  bool has_limit() const { return limit_ != SIZE_MAX; }
  // Returns the first message whose token was released without being done. It will never be committed, and the next
  // assignment of its partition starts empty and reads it again.
  const std::optional<Commit>& undelivered() {
    if (releases_->has_failures()) take_failures();
    return undelivered_;
  }

  // Call it for the first message of a run before add(). Returns true if the message was emitted before its partition was
  // suspended.
  bool is_repeated(const PartitionKey& key, std::int64_t offset, std::uint64_t checksum);
  // Returns true once if the stream will get emitted messages of the partition again, because one of them has failed or the
  // offsets were reset. Call it after assign() and after is_repeated().
  bool take_rewind(const PartitionKey& key) { return !rewound_.empty() && rewound_.erase(key) > 0; }
  // `checksum` is that of the first message. Returns null if the partition is not assigned.
  std::shared_ptr<TrackedRun> add(const MessageRun& messages, std::uint64_t checksum);

  // Returns the next offset of each partition whose elements are all done, if it has had any.
  std::vector<Commit> caught_up();
  // Tells that such a partition has no further element before this offset. The end of a transaction and aborted
  // messages have offsets, but are no elements.
  void skip_to(const Commit& next);

  // Returns the offsets that are ready and were neither committed nor returned before.
  std::vector<Commit> take_commits();
  // The same, including offsets that were returned before. For the last commit, which does not wait for earlier ones.
  std::vector<Commit> take_all_commits();
  // Reports whether a commit that was returned here succeeded.
  void committed(const Commit& commit);
  void not_committed(const Commit& commit);

 private:
  static constexpr std::int64_t kNone = -1;

  static constexpr std::size_t kMostSuspended = 65'536;  // partitions

  enum class Phase : std::uint8_t {
    kReading,
    kSuspended,
    kResumed,    // assigned again; its first message will tell where the group is
    kRepeating,  // the consumer reads messages that were added before
  };
  struct Partition {
    std::uint64_t sequence = detail::new_token_sequence();
    std::uint64_t next_token = 0;
    std::deque<std::shared_ptr<TrackedRun>> runs = {};
    std::size_t runs_after_sweep = 0;
    TrackedRun::Progress added{kNone, 0};
    TrackedRun::Progress ready{kNone, 0};  // as of the last update()
    std::int64_t taken = kNone;
    std::int64_t committed = kNone;
    std::int64_t resumed_at = kNone;  // other members may have committed up to here
    std::int64_t start = kNone;       // the offset of the first message, and its checksum
    std::uint64_t start_checksum = 0;
    Phase phase = Phase::kReading;
    bool has_failed = false;

    std::size_t outstanding() const { return phase == Phase::kSuspended ? 0 : added.messages - ready.messages; }
  };

  Partition* find(const PartitionKey& key);
  void update(Partition& in);
  void update_all();
  void drop_unemitted(Partition& in);
  void take_failures();

  const std::shared_ptr<TokenReleases> releases_;
  std::size_t limit_ = 0;
  std::size_t outstanding_ = 0;  // may be too high until update_all()
  std::size_t suspended_ = 0;
  std::map<PartitionKey, Partition> partitions_;
  std::set<PartitionKey> rewound_;
  std::optional<Commit> undelivered_;
};

}  // namespace penstock::kafka
