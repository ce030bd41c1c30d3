// One call of a node's saves(): its purpose, and the bytes that it reads or writes.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/state/conversion.hpp"
#include "penstock/saved_state.hpp"
#include "runtime/state/node_changes.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"

namespace penstock::detail {

class FilePattern;
class Lease;
class HealthProbe;

// A type or a setting that a node has declared.
struct StateSlot {
  std::string signature;
  StoredType type = {};
  EncodedElements* encoded = nullptr;
  const Conversion* conversion = nullptr;  // while the node is loaded
  bool is_setting = false;
  bool may_be_missing = false;  // in the file; see SavedState::added_setting()
  bool is_key = false;          // see SavedState::keys()
};

// A file that a node reads or writes.
struct FileUse {
  std::string path;
  bool is_output;
  bool is_pattern = false;  // of filenames()
  bool is_appended = false;
  bool has_header = false;
  const FilePattern* pattern = nullptr;  // of the source of a folder, which owns it
};

// The declarations of a node's saves().
struct NodeForm {
  std::string signature() const {
    std::string lines;
    for (const StateSlot& slot : slots) lines += slot.signature + "\n";
    return lines;
  }
  EventNanos unless_too_late(EventNanos watermark) const { return watermark > latest_watermark ? kUntimed : watermark; }

  bool is_declared = true;
  bool has_state = false;
  std::vector<StateSlot> slots;
  std::string refusal;  // why it cannot be saved; follows its name in a message
  // For a node that users cannot name. Several may have the same, and the longest state counts.
  std::string shared_name;
  bool needs_no_name = false;
  bool is_forgotten = false;  // it starts empty, because of PersistOptions::forget or a fresh start
  std::vector<FileUse> files;
  bool disposes_of_files = false;  // its elements are the paths of files that leave after a snapshot
  bool may_read_again = false;     // it only fills tables of look_up(); persist() sets it after the node was described
  std::string state_file;          // absolute; persist() sets it after the node was described
  std::optional<Duration> clock_offset;      // of the wall clock, for SavedState::time()
  std::vector<std::string> local_files;      // see SavedState::needs_local_files()
  std::optional<Shard> own_shard;            // the option of a source that can read a share
  Shard shard;                               // of the graph; persist() sets it after the node was described
  bool takes_shard = false;                  // the source reads that shard instead of its own
  std::shared_ptr<Lease> lease;              // set like `shard`; null with a state file
  bool checks_lease = false;                 // a sink that does so itself gets elements while the lease is in doubt
  EventNanos latest_watermark = kEndOfTime;  // a later one is not loaded, here and in the nodes after this one
  // Of a sink, for a job that starts afresh. It gets the sink's old state, or null.
  std::function<void(SavedState* old)> remove_output;
  std::function<void()> when_continued;  // for a node without a state: persist() has loaded a snapshot
  std::shared_ptr<HealthProbe> reach;    // of a connector
  // When the first of several shards began. It is set like `shard`, but only until this shard has its first snapshot.
  std::optional<std::chrono::system_clock::time_point> start_of_shards;
  bool is_exchanged = false;            // of a source: its elements reach an exchange between several shards
  bool is_only_in_first_shard = false;  // its elements come from an exchange without a key
  bool has_no_key = false;              // see declare_no_key()
  std::shared_ptr<KeySample> keys;      // of this run; null unless the node gets only a share of each input
  ReshardSpec reshard;
};

struct LoadedRow {
  std::uint64_t key;
  std::uint64_t turn;
  std::string_view value;
};

// Objects that several nodes of a graph use, by their names.
using SharedByNodes = std::map<std::string, std::shared_ptr<void>>;

struct StateWork {
  enum class Mode : std::uint8_t {
    kDescribe,  // before anything is loaded; it must change no file
    kLoad,      // the same is true here, except in when_accepted
    kSave,
  };

  bool is_describing() const { return mode == Mode::kDescribe; }
  bool is_saving() const { return mode == Mode::kSave; }
  // Saves a text that is not known yet. SavedState::text() loads it. At least one byte must come before it in its row.
  DeferredBytes later() const { return {snapshot, *out}; }
  // Calls `notice` on the node's loop when the snapshot is over. Requires is_saving().
  void when_over(std::function<void(OpenSnapshot::SnapshotResult)> notice) const;
  // Throws Error if the loaded bytes were invalid, or with `is_at_end` if some are left.
  void check_input(bool is_at_end) const;
  // Tells KeySamples about a key that is being saved or loaded.
  void note_key(std::string_view encoded) const;
  // Gives the present row its key. Requires ReshardSpec::placement.
  void note_row_key(std::uint64_t hash);

  Mode mode;
  NodeBase& node;
  NodeForm& form;

  NodeChanges* changes = nullptr;  // also to describe
  StateBytes* out = nullptr;
  std::shared_ptr<OpenSnapshot> snapshot = {};
  std::int64_t barrier = 0;  // 0 for the snapshot that persist() itself takes

  Decoder* in = nullptr;
  std::span<const LoadedRow> rows = {};  // sorted by key
  std::string_view position = {};        // of an old state, for NodeForm::remove_output
  bool rewrites_rows = false;
  std::function<void()> when_accepted = {};  // runs when all nodes were loaded

  SharedByNodes* shared = nullptr;  // only in persist()
  std::size_t next_slot = 0;
  std::uint64_t next_rows = 0;
  bool has_values = false;

  ReshardInput* reshard_input = nullptr;       // replaces `rows` while a new shard is loaded
  std::optional<std::uint64_t> row_hash = {};  // of the present row
  bool is_foreign_row = false;
};

}  // namespace penstock::detail
