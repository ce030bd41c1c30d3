// When a barrier passes a node, the node's saves() writes into a NodeChanges. The store later commits the NodeChanges
// of all nodes as one snapshot. This file has that struct and its parts.
//
// A node saves two kinds of data. Its *state* is one string of bytes, which each snapshot contains in full. Its *rows*
// are the values of its SavedTables, such as one sum for each key. A snapshot contains only the rows that have changed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/state/key_samples.hpp"
#include "runtime/state/mail.hpp"
#include "runtime/state/snapshot_access.hpp"
#include "runtime/state/stored_rows.hpp"

namespace penstock::detail {

// A snapshot that is being taken, as the state layer sees it. runtime/persist implements it. The snapshot counts its
// unfinished parts, and is written when none is left. The class is thread-safe.
class OpenSnapshot {
 public:
  // Calls `notice` on any thread when the snapshot is over, before save() returns.
  virtual void add_notice(std::function<void(SnapshotResult)> notice) = 0;
  // Returns whether the snapshot was begun at the end of the input or later.
  virtual bool is_last() const = 0;

  // Keeps the snapshot open until a further call of finish_part().
  virtual void add_part() = 0;
  virtual void finish_part() = 0;
  // Keeps the snapshot from being committed. Its changes join the next one.
  virtual void abort(const std::string& why) = 0;

 protected:
  ~OpenSnapshot() = default;
};

// Encoded values. A *gap* is an offset at which a text must still be inserted, because a DeferredBytes supplies it
// later. The gaps are in the order of their offsets.
struct StateBytes {
  struct Gap {
    std::size_t at;
    std::shared_ptr<const std::string> text;
  };
  std::string bytes;
  std::vector<Gap> gaps;
};

// A row that has changed or was erased since the last snapshot. Its value is a range of NodeChanges::values.
//
// The key identifies the row in the store, and is not the user's key. The *turn* is a counter that grows with each row
// that its table saves.
struct RowChange {
  static constexpr unsigned kIdBits = 32;

  // The high bits number the SavedRows within the node, and the low kIdBits are the id of the row.
  std::uint64_t key;
  // Rows are loaded in the order of their turns. An erased row has the turn 0.
  std::uint64_t turn;
  std::size_t offset;
  std::size_t size;
};

// Says why new shards could not continue from the state of a node.
struct ReshardObstacle {
  // KeyPlacement has found keys that do not follow the exchange.
  bool has_stray_keys = false;
  // A temporary reason, such as "holds elements", or an empty text. It follows the name of the node in a message.
  std::string delay = {};
  // If this function is set, any thread may ask it whether the reason has ended without a further snapshot.
  std::function<bool()> is_over = {};
};

// Everything that one node adds to a snapshot: its whole state, and those of its rows that have changed. The thread of
// the node fills it. When the snapshot is complete, it belongs to the writer.
struct NodeChanges {
  // Fills the gaps, which must all have their texts. Afterwards, the rows are sorted by key.
  void finish();
  // Takes the rows of an earlier snapshot that was not committed. Both must be finished.
  void add_earlier(const NodeChanges& earlier);
  // Appends a copy of a row.
  void add_row(const LoadedRow& row);
  std::string_view value_of(const RowChange& row) const {
    return std::string_view(values.bytes).substr(row.offset, row.size);
  }

  StateBytes state;
  // These elements and watermarks were in flight to a node with several inputs.
  StateBytes recorded;
  std::string watermarks;
  // SavedState::watermark() has written to these offsets of the state. Such a state has no gaps.
  std::vector<std::size_t> watermarks_in_state;
  std::vector<RowChange> rows;
  // The values of all rows follow each other here.
  StateBytes values;
  // The node has this many rows, including those that have not changed.
  std::uint64_t keys = 0;
  // The position tells people how far the node has come, such as "a.csv, byte 120".
  std::string position;
  // The sample is empty without shards.
  KeySample key_sample;
  std::optional<MailChanges> mail;
  ReshardObstacle obstacle;

  // SnapshotAccess::append_at_commit() sets this function, whose result is appended to the state.
  std::function<std::string()> end_of_state;
  // The next two functions run on the writer's thread. Only the first may throw.
  std::function<void()> before_commit;
  std::function<void()> after_commit;
  // SnapshotAccess::amendable_text() sets this function, which replaces a text in the state by a newer one. It returns
  // whether it has changed the state.
  std::function<bool(std::string& state)> amend;
};

}  // namespace penstock::detail
