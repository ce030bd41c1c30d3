// The markers of an outbox. A *marker* is a text that a sink commits together with the rows of a transaction. After a
// failure, the last marker in the destination tells which transactions have arrived, so none is written twice.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "penstock/detail/mutex.hpp"
#include "penstock/saved_state.hpp"
#include "runtime/state/snapshot_access.hpp"

namespace penstock::detail {

// Makes the markers of one outbox, saves the last one that has arrived, and compares it with the destination's. A
// marker is "ID:NUMBER:TAG", and the numbers ascend. The tag is random, so two copies of a state never make the same
// marker. Use the object on the node's loop.
class Markers {
 public:
  // `may_expire` says that the destination deletes old markers, so a missing marker need not be an error.
  explicit Markers(bool may_expire) : may_expire_(may_expire) {}

  // Returns the ID that begins each marker. It is empty until the first saves().
  const std::string& id() const { return id_; }
  // Returns a new marker. Its tag begins with `time`, which orders the batches of several outboxes after a restart.
  std::string next(std::uint64_t time);
  // Returns the time in the marker's tag, or 0 if the tag has none.
  static std::uint64_t time_in(std::string_view marker);
  static std::uint64_t number_in(std::string_view marker);

  // Notes that the destination has committed the transaction with this marker.
  void has_arrived(std::string marker);
  const std::string& arrived() const { return arrived_; }
  // Returns how many of the waiting transactions have arrived, if the destination has the marker `found`. `is_in_doubt`
  // says whether any of them may have been sent. Throws Error if the destination does not fit the state.
  std::size_t compare(const std::string& found, std::span<const std::string_view> waiting, bool is_in_doubt,
                      const std::string& node);

  void saves(SavedState& saved);
  // A *reshard* changes the number of shards, and the new shards continue from a snapshot. This call, in saves(), makes
  // them wait until this marker has arrived. The last call counts.
  void delay_reshard_until(SavedState& saved, const std::string& marker) const;

 private:
  static constexpr int kTimeBase = 36;  // leaves most of the tag random

  // Has the last marker that has arrived in this run. Snapshots share it, so it outlives the node. Thread-safe.
  struct Receipt {
    std::string get();
    Mutex mutex;
    std::string marker PENSTOCK_GUARDED_BY(mutex);
  };

  void save_with_amendment(const SnapshotAccess& snapshot) const;

  const bool may_expire_;
  const std::shared_ptr<Receipt> receipt_ = std::make_shared<Receipt>();
  std::string id_;
  std::uint64_t last_number_ = 0;
  std::string arrived_;
  bool starts_afresh_ = false;  // the program has asked for a fresh start, and has been warned
  bool is_loaded_ = false;      // the state was loaded, and not yet compared with the destination
  bool takes_over_ = false;  // accepts the marker of another state once, because the program has forgotten that state
};

}  // namespace penstock::detail
