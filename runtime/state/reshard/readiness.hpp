// Decides when the number of shards can change.
//
// Mail leaves and arrives in the transactions of snapshots. So while there is no mail, the last snapshots of all shards are one
// consistent state, whatever their copies do next. If no node in them holds elements, new shards can continue from them. The
// copies pause their sources only to reach that moment, so each of them may die at any time.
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

// Says whether new shards could continue from a snapshot.
struct Readiness {
  enum class Kind : std::uint8_t {
    kUnknown,
    kRefused,
    kWaiting,
    kReady,
    kPaused,  // it is ready, and its sources are paused
  };

  // docs/state-file.md defines this text.
  std::string text() const;
  static Readiness of_text(std::string_view text);

  Kind kind = Kind::kUnknown;
  std::size_t most_shards = 0;
  std::string detail = {};  // the reason, or else a checksum of the nodes
};

// The answer can improve later, when the rows of the snapshot's outboxes have arrived. Any thread may ask for it.
std::function<Readiness()> readiness_of(const FileHeader& header, const SnapshotContent& snapshot);
// Begins with the quoted name.
std::string refusal_of_stray_keys(const std::string& node);

struct ShardStanding {
  Readiness readiness;
  bool is_running = false;
  bool has_mail = false;  // that it has not read
};
// The change can happen now if both texts are empty.
struct ReshardVerdict {
  std::string refusal = {};
  std::string delay = {};
};
ReshardVerdict judge_shards(const std::vector<ShardStanding>& shards, std::size_t wanted);

// The arguments of `penstock state reshard`.
struct ReshardRequest {
  std::string name;
  std::size_t shards = 0;                 // 0 cancels
  bool is_forced = false;                 // also if the state has that number already
  std::chrono::nanoseconds timeout = {};  // 0 leaves the rest to the copies
  std::function<void(const std::string& delay)> tell = {};
};
struct ReshardResult {
  std::size_t shards;  // that the state has now
  bool is_pending = false;
};

// A store tells its graph here that a change of the number of shards waits for it. Thread-safe.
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
