// persist() checks a graph before it loads anything: for example, that no file is both an input and an output. For that
// it needs more facts about each node than the types that it saves. A node calls spec_of() in its saves(), and writes
// these facts into its StateSpec. state_context.hpp has the other direction, in which persist() informs the node.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"

namespace penstock::detail {

class FilePattern;
class HealthProbe;

// A file that a node reads or writes. persist() refuses a file that has two roles, or that another copy could not use.
struct FileUse {
  std::string path;
  bool is_output;
  // The path is a pattern, which matches many files.
  bool is_pattern = false;
  // The source of a folder points to its own matcher here. If this is null, the path is a pattern of filenames().
  const FilePattern* pattern = nullptr;
};

// A node fills its StateSpec in the first call of saves(), before anything is loaded. That call must change no file.
// Afterwards the node cannot reach its spec, so persist() can rely on it for the whole run.
struct StateSpec {
  // If this text is not empty, persist() refuses the node. The text follows the name of the node in the message.
  std::string refusal;

  // A node that users cannot name is stored under this name. If several nodes have the same name, the store keeps only
  // the longest of their states.
  std::string shared_name;
  // If the program gives the node no name, persist() makes one up, and may drop its state without an error.
  bool needs_no_name = false;
  // The node saves only the elements that a barrier has overtaken, and then has a position. It never uses the program's
  // name, and its state is dropped without an error only while it has no position.
  bool saves_overtaken = false;
  // After a restart, the nodes before this one emit all of their rows again. So the elements in flight to it are not recorded.
  bool is_rebuilt = false;
  // The state describes the rows in a destination, so the node keeps it when its sources start from the beginning.
  bool mirrors_destination = false;

  std::vector<FileUse> files;
  // The state is useless without these files or folders. SavedState::needs_local_files() adds them.
  std::vector<std::string> local_files;
  // The elements are the paths of files that the source moves or removes after a snapshot.
  bool disposes_of_files = false;
  // The source reads finite files, and a scatter() follows that may take them as blocks.
  bool offers_blocks = false;

  // A connector lets a standby find out whether it reaches the server.
  std::shared_ptr<HealthProbe> health_probe;
  // The sink checks by itself whether this copy may still write output (lease.hpp). So it also gets elements while the
  // lease is in doubt.
  bool checks_lease = false;

  // A source that can read a share of its input has the value of its option here. SavedState::shard() sets it.
  std::optional<Shard> own_shard;
  // The user has said how that input is divided, with the option shard_by_folder.
  bool is_partitioned = false;
  // The results depend on all elements, unless the node also declares keys. declare_no_key() sets it.
  bool has_no_key = false;
  ReshardSpec reshard;

  // If the user starts the job afresh (afresh.hpp), persist() calls this function of a sink to remove its output. `old`
  // is the old state of that sink, or null if there is none.
  std::function<void(SavedState* old)> remove_output;
  // persist() calls this function if the run continues from a snapshot. A node without a state cannot tell otherwise.
  std::function<void()> when_continued;
};

// Returns the spec in the first call of saves(), and null in all later calls.
StateSpec* spec_of(SavedState& saved);

// Returns whether this is the first call of saves(), which neither saves nor loads.
inline bool is_describing(const SavedState& saved) { return !saved.is_loading() && !saved.is_saving(); }

}  // namespace penstock::detail
