// Decides which offsets of a consumer's partitions can be committed. It uses no clock, no thread and no network.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace penstock::kafka {

// The next offset that the group should read from a partition. All earlier ones are done.
struct Commit {
  std::string topic;
  std::int32_t partition;
  std::int64_t offset;

  friend bool operator==(const Commit&, const Commit&) = default;
};

// Elements are added in the order of reading. Their offsets have gaps if a topic was compacted. They become done in any
// order. In each partition, the elements before the first one that is not done can be committed.
//
// If a partition is assigned again after revoke(), it starts empty: elements from the earlier assignment are ignored.
// After suspend(), it continues with its elements. The stream has these already, so they must not be emitted again.
class OffsetTracker {
 public:
  // Identifies an element. Has no effect after its partition was revoked.
  struct Position {
    std::uint64_t assignment;
    std::uint64_t number;
  };

  // limit: how many elements may be added that cannot be committed yet.
  explicit OffsetTracker(std::size_t limit) : limit_(limit) {}

  void assign(const std::string& topic, std::int32_t partition);
  void revoke(const std::string& topic, std::int32_t partition);
  // Until the next assign(), the partition is not committed and does not count towards the limit.
  void suspend(const std::string& topic, std::int32_t partition);
  // For the next run of the source. Suspends all partitions, and drops the elements that were never emitted.
  void restart(std::size_t limit);

  bool has_room() const { return outstanding_ < limit_; }
  std::size_t outstanding() const { return outstanding_; }

  // Call it for each message before add(). Returns true if the message was added before its partition was suspended.
  bool is_repeated(const std::string& topic, std::int32_t partition, std::int64_t offset, std::uint64_t checksum);
  // Returns nothing if the partition is not assigned.
  std::optional<Position> add(const std::string& topic, std::int32_t partition, std::int64_t offset,
                              std::uint64_t checksum = 0);
  void emitted(const Position& position);
  // The element will never be done. So the next assignment of its partition starts empty, and reads it again.
  void failed(const Position& position);
  void done(const Position& position);
  // Returns the topic, partition and offset of an element that is not done, or nothing if its partition is not assigned.
  std::optional<Commit> offset_of(const Position& position) const;

  // Returns the next offset of each partition whose elements are all done, if it has had any.
  std::vector<Commit> caught_up() const;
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
  struct Element {
    std::int64_t offset;
    bool done;
  };
  struct Partition {
    std::string topic;
    std::int32_t partition;
    std::uint64_t first = 0;  // the number of the first of `elements`
    std::deque<Element> elements = {};
    std::int64_t ready = kNone;
    std::int64_t taken = kNone;
    std::int64_t committed = kNone;
    std::int64_t resumed_at = kNone;  // other members may have committed up to here
    std::uint64_t emitted = 0;        // the number of the first element that was not emitted
    std::int64_t start = kNone;       // the offset of the first message, and its checksum
    std::uint64_t start_checksum = 0;
    Phase phase = Phase::kReading;
    bool has_failed = false;

    std::int64_t end() const { return elements.empty() ? ready : elements.back().offset + 1; }
  };

  Partition* find(const std::string& topic, std::int32_t partition);

  std::size_t limit_;
  std::size_t outstanding_ = 0;
  std::size_t suspended_ = 0;
  std::uint64_t last_assignment_ = 0;
  std::map<std::pair<std::string, std::int32_t>, std::uint64_t> assignments_;
  std::unordered_map<std::uint64_t, Partition> partitions_;
};

}  // namespace penstock::kafka
