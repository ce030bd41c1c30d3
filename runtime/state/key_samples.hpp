// Notices that two shards have state for the same key, which means that the keys do not follow the partitions.
//
// A sample has the smallest hashes of the keys that a node has had in this run. All shards choose by the same rule, so a
// key that is in two shards tends to be in both samples or in neither. Random samples would hardly ever meet.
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

// Of one node.
struct KeySample {
  static constexpr std::size_t kMostHashes = 32;

  void add(std::string_view encoded_key);
  void add_hash(std::uint64_t hash);

  std::string node;
  std::vector<std::uint64_t> hashes;  // sorted
  bool has_no_key = false;
  std::string exchanges = {};                               // names those before the node, for the warning
  std::function<void(const void* key)> check_passing = {};  // tells KeyPlacement about the keys of PassingKeys
};

// Of one shard. Not thread-safe.
class KeySamples {
 public:
  // Adds the samples of a snapshot. Returns the text for the other shards: decimal hashes, each followed by a space.
  std::string update(const std::vector<NodeChanges>& nodes);
  // Compares them with that text of another shard. Warns once for each node.
  void compare(std::size_t other_shard, std::string_view its_text);
  // The first warning, or an empty text.
  const std::string& finding() const { return finding_; }

 private:
  std::map<std::string, KeySample> samples_;         // by node
  std::map<std::string, std::size_t> first_states_;  // their hashes, for nodes without a key
  std::set<std::string> warned_;
  std::string finding_;
};

// Adds a key that saves() writes or reads as a text to the node's sample. SavedState::keys() does that by itself.
void sample_encoded_key(SavedState& saved, std::string_view key);

}  // namespace penstock::detail
