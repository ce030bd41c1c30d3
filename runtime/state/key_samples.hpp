// Warns if two shards have state for the same key. For example, both get sales of one shop because the program lacks an
// exchange(), so each computes only a part of that shop's sum. The shards cannot compare all their keys, so each
// publishes a small sample with its snapshots, and compares it with the samples of the others.
//
// A sample has the smallest hashes of the keys that a node has had in this run. All shards choose by the same rule, so
// a key that is in two shards tends to be in both samples or in neither. Random samples would hardly ever meet.
//
// A node without a key counts as having the empty one, as soon as its state has changed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace penstock {
class SavedState;
}

namespace penstock::detail {

struct NodeChanges;

// The smallest hashes of the keys of one node. Each hash includes the name of the node, so equal keys of different
// nodes do not match.
struct KeySample {
  static constexpr std::size_t kMostHashes = 32;

  void add(std::string_view encoded_key);
  void add_hash(std::uint64_t hash);

  std::string node;
  // The hashes are sorted and distinct, and there are at most kMostHashes.
  std::vector<std::uint64_t> hashes;
  bool has_no_key = false;  // The node has one state for all of its elements.
  // The warning uses this text to name the exchanges before the node.
  std::string exchanges = {};
  // PassingKeys calls this function with each key that passes the node. It lets KeyPlacement check that the key belongs
  // to this shard.
  std::function<void(const void* key)> check_passing = {};
};

// Collects the samples of all nodes of one shard over a run, and compares them with those of the other shards. The
// class is not thread-safe.
class KeySamples {
 public:
  // Adds the samples of a snapshot. Returns the text for the other shards: decimal hashes, each followed by a space.
  std::string update(const std::vector<NodeChanges>& nodes);
  // Compares the samples with the text that update() has returned in another shard. It warns once for each node.
  void compare(std::size_t other_shard, std::string_view its_text);
  // Returns the first warning, or an empty text.
  const std::string& finding() const { return finding_; }

 private:
  // Both maps have the names of the nodes as keys.
  std::map<std::string, KeySample> samples_;
  // A node without a key has the hash of its first state here, which shows when that state has changed.
  std::map<std::string, std::size_t> first_states_;
  std::set<std::string> warned_;
  std::string finding_;
};

// Adds a key that saves() writes or reads as a text to the node's sample. SavedState::keys() does that by itself.
void sample_encoded_key(SavedState& saved, std::string_view key);

}  // namespace penstock::detail
