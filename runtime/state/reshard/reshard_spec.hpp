// Describes how the state of one node gets from the former shards to the new ones, when their number changes.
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

// The flags of a stored node have these numbers, so the order must not change.
enum class ReshardMode : std::uint8_t {
  kRefused,
  // The node runs empty before the change, and starts empty after it.
  kNothing,
  // Each shard takes the rows of its keys.
  kKeys,
  // The node's saves() loads all former states, and chooses by itself.
  kMerged,
  // Each shard takes the state of shard 0.
  kCopy,
  // Shard 0 takes the state of shard 0, and the others get no elements.
  kOnlyFirst
};

// The keys that have passed an exchange in a graph with one shard. It may wrongly report a key as seen, but never
// forgets one.
struct RoutedKeys {
  static constexpr std::size_t kWordsOfSeen = std::size_t{1} << 18;

  // add() and may_have() are thread-safe.
  void add(std::uint64_t key_hash);
  bool may_have(std::uint64_t key_hash) const;

  // While the exchange delivers an element, this is the hash of its key.
  std::optional<std::uint64_t> hash;
  // Each hash sets one bit. The list is empty unless a node needs it.
  std::vector<std::atomic<std::uint64_t>> seen;
};

// Finds out whether the keys of a node are those of the exchange before it. Use it on the node's thread.
//
// With several shards, a key that belongs to another shard proves that they are not. One shard has all keys, so it
// compares the keys of some rows with those of the elements that have changed them. After a queue or another state, it
// can only tell whether most of its keys have passed the exchange. The others may be of elements that an earlier run
// has left in between.
struct KeyPlacement {
  // Returns the hash of the element that an exchange is delivering to the node.
  std::optional<std::uint64_t> route() const;
  void note_loaded(std::uint64_t hash);
  void note_changed(std::uint64_t hash);
  bool is_wrong() const { return has_stray_key || is_in_doubt || seen_minus_unseen < 0; }

  // Only a graph with one shard has routes.
  std::vector<std::shared_ptr<RoutedKeys>> routes;
  // No node between the exchanges and this one stores elements.
  bool is_direct = false;
  std::int64_t seen_minus_unseen = 0;
  bool has_stray_key = false;
  // No run has found the loaded keys right, and this one has not compared any key yet.
  bool is_in_doubt = false;
  // A reshard has divided the rows by their keys, so the elements of a stray key would miss their state.
  bool was_divided = false;
};

// The part of a StateSpec that says what the node can do in a reshard. persist() chooses the actual mode from this
// offer and the shape of the graph.
struct ReshardSpec {
  ReshardMode offered = ReshardMode::kRefused;
  // The offer kKeys comes with this function.
  KeyHash key_hash = nullptr;
  // declare_only_table() sets this flag.
  bool has_only_table = false;
};

// Says in saves() what the node can do in a reshard.
void offer_reshard_mode(SavedState& saved, ReshardMode mode);
// Returns whether saves() loads one of the states of several former shards.
bool is_merging(const SavedState& saved);

}  // namespace penstock::detail
