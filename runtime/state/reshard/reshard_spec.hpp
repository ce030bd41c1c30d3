// How the state of one node gets from the former shards to the new ones, when their number changes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// The flags of a stored node have these numbers.
enum class ReshardMode : std::uint8_t {
  kRefused,
  kNothing,   // the node runs empty before the change, and starts empty after it
  kKeys,      // each shard takes the rows of its keys
  kMerged,    // saves() loads all former states, and chooses by itself
  kCopy,      // each shard takes the state of shard 0
  kOnlyFirst  // shard 0 takes that state, and the others get no elements
};

// The keys that have passed an exchange with one shard.
struct RoutedKeys {
  static constexpr std::size_t kWordsOfSeen = std::size_t{1} << 18;

  // These two are thread-safe.
  void add(std::uint64_t key_hash);
  bool may_have(std::uint64_t key_hash) const;

  std::optional<std::uint64_t> hash;             // of the element that it is delivering
  std::vector<std::atomic<std::uint64_t>> seen;  // one bit for each hash; empty unless a node needs them
};

// Finds out whether the keys of a node are those of the exchange before it. Use it on the node's thread.
//
// With several shards, a key that belongs to another shard proves that they are not. One shard has all keys, so it compares
// the keys of some rows with those of the elements that have changed them. After a queue or another state, it can only tell
// whether most of its keys have passed the exchange. The others may be of elements that an earlier run has left in between.
struct KeyPlacement {
  // The hash of the element that an exchange is delivering to the node.
  std::optional<std::uint64_t> route() const;
  void note_loaded(std::uint64_t hash);
  void note_changed(std::uint64_t hash);
  bool is_wrong() const { return has_stray_key || is_in_doubt || seen_minus_unseen < 0; }

  std::vector<std::shared_ptr<RoutedKeys>> routes;  // only with one shard
  bool is_direct = false;
  std::int64_t seen_minus_unseen = 0;
  bool has_stray_key = false;
  bool is_in_doubt = false;  // no run has found the loaded keys right, and this one has not compared any key yet
  bool was_divided = false;  // so a stray key would miss its state
};

struct ReshardSpec {
  ReshardMode offered = ReshardMode::kRefused;
  KeyHash key_hash = nullptr;
  bool has_only_table = false;
};

// Says in saves() what the node can do.
void offer_reshard_mode(SavedState& saved, ReshardMode mode);
// Whether saves() loads one of several states.
bool is_merging(const SavedState& saved);

}  // namespace penstock::detail
