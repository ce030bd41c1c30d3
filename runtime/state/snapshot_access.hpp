// Most nodes only write their values into a snapshot. Some need more: for example, a value may still be on a worker, or
// a source must learn when the snapshot was committed. Such a node calls snapshot_of() in its saves(), and gets the
// operations below.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "penstock/saved_state.hpp"

namespace penstock::detail {

class OpenSnapshot;
struct MailChanges;
struct StateBytes;

enum class SnapshotResult : std::uint8_t {
  kDurable,  // The snapshot was committed.
  // The snapshot was not committed, but a later one may succeed.
  kDropped,
  // Neither this snapshot nor any later one is committed.
  kRefused,
};

// A text of a snapshot that is not known yet, such as a value that is still on a worker. The snapshot stays open until
// set() or fail() is called, and destroying the object before that aborts the snapshot. Any thread may use it.
class DeferredBytes {
 public:
  DeferredBytes(std::shared_ptr<OpenSnapshot> snapshot, StateBytes& in);
  DeferredBytes(DeferredBytes&&) noexcept = default;
  DeferredBytes& operator=(DeferredBytes&&) = delete;
  ~DeferredBytes();

  void set(std::string text);
  void fail(const std::string& why);

 private:
  std::shared_ptr<OpenSnapshot> snapshot_;
  std::shared_ptr<std::string> text_;
};

// A node's handle to the snapshot that it is saving. It reaches only the node's own part of that snapshot, and is valid
// only until saves() returns.
class SnapshotAccess {
 public:
  explicit SnapshotAccess(SavesCall& call) : call_(call) {}

  // Returns the number of the snapshot's barrier. The numbers of a run begin with 0.
  std::int64_t barrier() const;
  // Returns whether persist() itself takes this snapshot, before any element passes.
  bool is_first() const { return barrier() == 0; }
  // Returns whether the snapshot was begun at the end of the input, or later.
  bool is_last() const;

  // Tells people how far the node has come. `penstock state` shows the text.
  void set_position(std::string text) const;
  // Saves a text that is not known yet. SavedState::text() loads it. At least one byte must come before it in its row.
  DeferredBytes deferred_text() const;
  // Saves a text that can be corrected at the end of the run, if this snapshot is still the newest. `newer` then
  // returns the replacement, or nothing. Taking a further snapshot instead would also save the states of other nodes
  // after their flush. `newer` runs on any thread, and may outlive the node.
  void amendable_text(const std::string& text, std::function<std::optional<std::string>()> newer) const;
  // Appends the result of `bytes` to the state. The writer's thread calls it when all nodes have been saved.
  void append_at_commit(std::function<std::string()> bytes) const;
  // Commits these changes of an exchange's mail in the same transaction as the snapshot.
  void set_mail(MailChanges mail) const;
  // Says that the number of shards cannot change with this snapshot, as delay_reshard() does, but for a reason that can
  // end without a further snapshot. Any thread may call `is_over` to find out whether it has ended.
  void delay_reshard_until(const char* why, std::function<bool()> is_over) const;

  // Keeps the snapshot from being committed. Its changes join the next one.
  void abort(const std::string& why) const;
  // Calls `notice` on the node's loop when the snapshot was committed or dropped.
  void when_over(std::function<void(SnapshotResult)> notice) const;

 private:
  SavesCall& call_;
};

// Requires saved.is_saving().
SnapshotAccess snapshot_of(SavedState& saved);

}  // namespace penstock::detail
