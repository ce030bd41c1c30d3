// A *reshard* changes the number of shards of a job, so the states of the former shards must be divided among the new
// ones. Each node says in saves() how that can be done for its state (ReshardMode). A node with keys, for example, lets
// each new shard take the rows whose keys hash to it.
//
// That works only if the exchange() before the node routes the elements by the same key. KeyPlacement checks this while
// the job runs. A key that the exchange would not have sent to this node is a *stray* key.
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
  kRefused,  // The state cannot be divided.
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

// The keys that have passed an exchange in a graph with one shard, as a set of bits like a Bloom filter. It may wrongly
// report a key as seen, but never forgets one.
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
// With several shards, any key that belongs to another shard is stray. With one shard, all keys belong to it, so it
// needs other tests. If the exchange delivers directly to the node, the keys of some changed rows are compared with the
// keys of the elements that have changed them. If a node in between stores elements, the class can only tell whether
// most keys of the node have passed the exchange. It tolerates the others, which may be from elements that an earlier
// run has left in between.
struct KeyPlacement {
  // Returns the hash of the element that an exchange is delivering to the node.
  std::optional<std::uint64_t> route() const;
  // These take the hash of the key of a row that is loaded, or that has changed.
  void note_loaded(std::uint64_t hash);
  void note_changed(std::uint64_t hash);
  // Notes a stray key if this one belongs to another shard.
  void check(const void* key);
  bool is_wrong() const { return has_stray_key || is_in_doubt || seen_minus_unseen < 0; }

  KeyHash key_hash = nullptr;
  Shard shard;
  // There is one entry for each exchange before the node, but only in a graph with one shard.
  std::vector<std::shared_ptr<RoutedKeys>> routes;
  // No node between the exchanges and this one stores elements.
  bool is_direct = false;
  // The node is changing rows that have nothing to do with the present element, so route() returns no hash.
  bool changes_other_keys = false;
  // The number of rows whose keys have passed an exchange, minus the number of the other rows.
  std::int64_t seen_minus_unseen = 0;
  bool has_stray_key = false;
  // No earlier run has confirmed the loaded keys, and this run has not compared any key yet.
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
