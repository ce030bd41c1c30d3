// If a job has several shards, persist() must know how each node depends on keys. It warns if shards compute partial
// results for the same key (runtime/state/key_samples.hpp), and it divides the states when the number of shards
// changes. Most nodes tell it enough by calling SavedState::keys() in saves(). This file has the declarations for the
// other cases.
#pragma once

#include <memory>
#include <string>

namespace penstock {
class SavedState;
}

namespace penstock::detail {

struct KeySample;

// Says in saves() that the results depend on all elements, unless the node also declares keys.
void declare_no_key(SavedState& saved);

// Returns whether an exchange without a key sends all elements for this node to another shard.
bool works_in_another_shard(SavedState& saved);

// Returns whether persist() compares the keys of the node's changed rows with those of the exchange before it.
bool compares_keys_with_exchange(SavedState& saved);

// Says in saves() that the node emits all of its elements after a while, and then needs no state. So new shards start
// it empty.
void declare_runs_empty(SavedState& saved);
// Says in saves() that the state has only the rows of a table that other elements look up. If the node also has waiting
// elements in a snapshot, it must call delay_reshard().
void declare_only_table(SavedState& saved);
// Says in saves() that new shards cannot continue from this snapshot. `why` follows the name of the node in a message.
void delay_reshard(SavedState& saved, const char* why);

// Adds each key that passes a node to the node's KeySample. A node needs it if its keys may come and go between two
// snapshots, so that saves() never sees them. It does nothing without shards.
class PassingKeys {
 public:
  // Call it in saves(), which must also call SavedState::keys().
  void saves(SavedState& saved);
  void note(const void* key) const {
    if (sample_ != nullptr) [[unlikely]]
      sample(key);
  }

 private:
  void sample(const void* key) const;

  // The sample is null without shards.
  std::shared_ptr<KeySample> sample_;
  void (*encode_)(const void* key, std::string& out) = nullptr;
};

}  // namespace penstock::detail
