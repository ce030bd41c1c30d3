// The part of one node in a snapshot.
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

namespace penstock::detail {

// A snapshot that is being taken. Thread-safe.
class OpenSnapshot {
 public:
  // Calls `notice` on any thread when the snapshot is over, before save() returns.
  virtual void add_notice(std::function<void(SnapshotResult)> notice) = 0;
  // Whether it was begun at the end of the input or later.
  virtual bool is_last() const = 0;

  // It is complete when all parts are finished.
  virtual void add_part() = 0;
  virtual void finish_part() = 0;
  // It will not be committed, and its changes join the next one.
  virtual void abort(const std::string& why) = 0;

 protected:
  ~OpenSnapshot() = default;
};

// Bytes with gaps for texts that arrive later.
struct StateBytes {
  struct Gap {
    std::size_t at;
    std::shared_ptr<const std::string> text;
  };
  std::string bytes;
  std::vector<Gap> gaps;
};

// A row of a snapshot that a store has read. Its value points into StoredState::blocks.
struct LoadedRow {
  std::uint64_t key;
  std::uint64_t turn;
  std::string_view value;
};

struct RowChange {
  static constexpr unsigned kIdBits = 32;

  std::uint64_t key;   // the number of its SavedRows in the node, and then its id
  std::uint64_t turn;  // rows are loaded in this order; 0 if the row was erased
  std::size_t offset;
  std::size_t size;
};

// Says why new shards could not continue from the state of a node.
struct ReshardObstacle {
  bool has_stray_keys = false;         // see KeyPlacement
  std::string delay = {};              // a reason that will pass; follows the name of the node in a message
  std::function<bool()> is_over = {};  // whether it has passed without a further snapshot. Any thread.
};

struct NodeChanges {
  // Call it when all gaps have their texts. Afterwards, the rows are sorted by key.
  void finish();
  // Takes the rows of an earlier snapshot that was not committed. Both must be finished.
  void add_earlier(const NodeChanges& earlier);
  std::string_view value_of(const RowChange& row) const {
    return std::string_view(values.bytes).substr(row.offset, row.size);
  }

  StateBytes state;
  StateBytes recorded;
  std::string watermarks;
  std::vector<std::size_t> watermarks_in_state;  // their offsets; such a state has no gaps
  std::vector<RowChange> rows;
  StateBytes values;       // of the rows
  std::uint64_t keys = 0;  // that the node has
  std::string position;    // for people
  KeySample key_sample;    // only with shards
  std::optional<MailChanges> mail;
  ReshardObstacle obstacle;

  // Returns the last bytes of the state. It runs on the writer's thread, when all nodes have been saved.
  std::function<std::string()> end_of_state;
  // These run on the writer's thread. The first may throw.
  std::function<void()> before_commit;
  std::function<void()> after_commit;
  // If run() or the graph ends and this snapshot is still the newest, the node can add to its state what it has learned since. A
  // further snapshot would also save what other nodes have flushed. Returns whether it has changed the state. Any thread.
  std::function<bool(std::string& state)> amend;
};

}  // namespace penstock::detail
