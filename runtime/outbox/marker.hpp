// The markers of an outbox, which tell after a failure which transactions have arrived.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "penstock/detail/mutex.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// A marker is "ID:NUMBER:TAG". The tag is random, so two copies of a state never make the same marker.
class Markers {
 public:
  explicit Markers(bool may_expire) : may_expire_(may_expire) {}

  // Empty until the first saves().
  const std::string& id() const { return id_; }
  // The tag begins with `time`, which orders the batches of several outboxes after a restart.
  std::string next(std::uint64_t time);
  // Returns 0 if the tag has none.
  static std::uint64_t time_in(std::string_view marker);
  static std::uint64_t number_in(std::string_view marker);

  void has_arrived(std::string marker);
  const std::string& arrived() const { return arrived_; }
  // Returns how many of the waiting transactions have arrived, if the destination has the marker `found`. `is_in_doubt` says
  // whether any of them may have been sent. Throws Error if the destination does not fit the state.
  std::size_t compare(const std::string& found, std::span<const std::string_view> waiting, bool is_in_doubt,
                      const std::string& node);

  void saves(SavedState& saved);
  // New shards can continue from the snapshot as soon as this marker has arrived. The last call counts.
  void delay_reshard_until(SavedState& saved, const std::string& marker) const;

 private:
  static constexpr int kTimeBase = 36;  // leaves most of the tag random

  // The last marker that has arrived in this run. It outlives the node.
  struct Receipt {
    std::string get();
    Mutex mutex;
    std::string marker PENSTOCK_GUARDED_BY(mutex);
  };

  void offer_amendment(const StateWork& work) const;

  const bool may_expire_;
  const std::shared_ptr<Receipt> receipt_ = std::make_shared<Receipt>();
  std::string id_;
  std::uint64_t last_number_ = 0;
  std::string arrived_;
  bool starts_afresh_ = false;
  bool is_loaded_ = false;   // and not yet compared
  bool takes_over_ = false;  // accepts the marker of another state once, because the program has forgotten that state
};

}  // namespace penstock::detail
