// Further ways than SavedState::keys() for a node to show that shards divide its results. See runtime/state/key_samples.hpp.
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

// Whether an exchange without a key sends all elements for this node to another shard.
bool works_in_another_shard(SavedState& saved);

// Says in saves() that the node emits all of its elements after a while, and then needs no state. So new shards start it empty.
void declare_runs_empty(SavedState& saved);
// Says in saves() that the state has only the rows of a table, unless the node calls delay_reshard().
void declare_only_table(SavedState& saved);
// Says in saves() that new shards cannot continue from this snapshot. `why` follows the name of the node in a message.
void delay_reshard(SavedState& saved, const char* why);

// For a node whose keys may come and go between two snapshots.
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

  std::shared_ptr<KeySample> sample_;  // null without shards
  void (*encode_)(const void* key, std::string& out) = nullptr;
};

}  // namespace penstock::detail
