// `penstock state reshard` changes the number of shards of a job, and the new shards continue from the last snapshots
// of the old ones. This file decides when that is safe. Each shard saves its Readiness with each snapshot, and the
// store in PostgreSQL passes the readiness of all shards to judge_shards().
//
// Mail, the elements that exchange() sends between shards, leaves and arrives in the transactions of snapshots. So
// while there is no mail, the last snapshots of all shards are one consistent state, whatever their copies do next. If
// no node in them holds elements, and their exchanges have passed the same watermarks, new shards can continue from
// them. The copies pause their sources only to reach that moment, so each of them may die at any time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/mutex.hpp"

namespace penstock::detail {

struct FileHeader;
struct SnapshotContent;

// Says whether new shards could continue from a snapshot. Only the program can tell, so the store keeps the answer with
// each snapshot.
struct Readiness {
  enum class Kind : std::uint8_t {
    kUnknown,  // No program has saved an answer.
    kRefused,  // The graph has a lasting obstacle.
    kWaiting,  // The snapshot has a temporary obstacle, such as elements in flight.
    kReady,    // New shards could continue from the snapshot, but the sources still run.
    // The snapshot is ready, and the sources are paused.
    kPaused,
  };

  // runtime/persist/state-file.md defines this text.
  std::string text() const;
  static Readiness of_text(std::string_view text);

  Kind kind = Kind::kUnknown;
  std::size_t most_shards = 0;  // The job can have at most this many shards.
  // The detail is the reason for a refusal or a wait, and otherwise a checksum of the nodes.
  std::string detail = {};
  // A snapshot that is ready has the watermark that each of its exchanges has passed, in the order of their names.
  // Those of version 0.2.0 have none.
  std::vector<std::int64_t> watermarks = {};
};

// Judges a snapshot. The result is a function, because the answer can improve later, when the rows of the snapshot's
// outboxes have arrived. Any thread may call that function.
std::function<Readiness()> readiness_of(const FileHeader& header, const SnapshotContent& snapshot);
// Returns the refusal for a node whose keys are not those of the exchange before it. It begins with the quoted name of
// the node.
std::string refusal_of_stray_keys(const std::string& node);

// The facts about one shard that decide whether the number of shards can change.
struct ShardStanding {
  Readiness readiness;
  bool is_running = false;
  // The shard has mail that it has not read.
  bool has_mail = false;
  bool has_exchange = false;
};
// The decision about all shards. A refusal says why the change is impossible, and a delay says why it must wait. The
// change can happen now if both texts are empty. A warning says what could not be checked.
struct ReshardVerdict {
  std::string refusal = {};
  std::string delay = {};
  std::string warning = {};
};
ReshardVerdict judge_shards(const std::vector<ShardStanding>& shards, std::size_t wanted);

// The arguments of `penstock state reshard`.
struct ReshardRequest {
  std::string name;
  // The number 0 cancels an earlier request.
  std::size_t shards = 0;
  // A forced request is also carried out if the state has that number of shards already.
  bool is_forced = false;
  // With the timeout 0, the command returns at once and leaves the rest to the copies.
  std::chrono::nanoseconds timeout = {};
  // While the command waits, it calls this function with the reason.
  std::function<void(const std::string& delay)> tell = {};
};
// The result of `penstock state reshard`.
struct ReshardResult {
  // The state has this many shards now.
  std::size_t shards;
  bool is_pending = false;  // A requested change has not happened yet.
};

// Through this object, a store asks its graph to *drain*: to pause its sources, so that the number of shards can
// change. The store may set the order before the graph watches it, and may withdraw it. The class is thread-safe.
class DrainOrder {
 public:
  void set(bool must_drain);
  // `notice` runs after each change, and at once if the order is set. It must not block.
  void watch(std::function<void(bool must_drain)> notice);

 private:
  Mutex mutex_;
  bool must_drain_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::function<void(bool)> notice_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
