// Most nodes only read their values when persist() loads them. Some need more: a file sink, for example, must cut its
// file back, but only if all other nodes can be loaded too. Such a node calls restore_of() in its saves(), and gets the
// operations below.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "penstock/detail/codec/decoder.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// A node's handle to the state that it is loading. It is valid only until saves() returns.
//
// persist() may still refuse the graph after this node was loaded, and a standby loads nodes only to try that out. So a
// node must change no file while it loads. It passes such changes to when_accepted().
class RestoreAccess {
 public:
  explicit RestoreAccess(SavesCall& call) : call_(call) {}

  // Returns a copy of the decoder, with which the node can look ahead without consuming any byte.
  Decoder peek() const;
  // Throws the Error that says that the saved state cannot be decoded.
  void reject() const;
  // Returns the text that the node has given to SnapshotAccess::set_position(). It is available only within
  // StateSpec::remove_output.
  std::string_view position() const;
  // Calls `action` when all nodes were loaded. A later call in the same saves() replaces the action.
  void when_accepted(std::function<void()> action) const;

  // Declares that saved watermarks after `limit` are wrong, in this node and in the nodes after it.
  void drop_watermarks_after(EventNanos limit) const;
  // Returns a loaded watermark, or kUntimed if it is dropped. SavedState::watermark() does that by itself.
  EventNanos unless_too_late(EventNanos watermark) const;
  // Declares that this node passes no element with a time after `limit`. The nodes after it can ask for that limit.
  void accept_times_until(EventNanos limit) const;
  EventNanos latest_accepted_time() const;

  // After the number of shards has changed, saves() may run once for the state of each former shard: see is_merging().
  // Returns whether this is the last of these calls. Requires is_merging().
  bool is_last_former_shard() const;
  // Returns the names of the partitions that the new shard reads. Sources add them, and event_time() reads them.
  // Requires is_merging().
  std::set<std::string>& own_partitions() const;

 private:
  SavesCall& call_;
};

// Requires saved.is_loading().
RestoreAccess restore_of(SavedState& saved);

}  // namespace penstock::detail
