// Rolled output (penstock/formats/rolled.hpp) fills many files at once, and their rows must survive a crash. So the
// rows of all unfinished files go to one log in the sink's hidden folder, the *spool*. One log needs one descriptor,
// and one fsync() for each snapshot, however many files are incomplete. A Dataset owns it, and
// runtime/formats/rolled-state.md has its format.
//
// In this file, a *run* is one start of the program. Each run has a number, and writes only files with that number. So
// a copy that a standby has replaced cannot damage the data of its successor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/saved_state.hpp"
#include "runtime/formats/rolled/disk.hpp"

namespace penstock::detail::rolling {

// The number of a file in the hidden folder: the run in the upper half, and a counter in the lower. 0 means none.
using WorkFile = std::uint64_t;
std::filesystem::path path_in(const std::filesystem::path& folder, WorkFile file);

// The position of a chunk, which has some rows of one output file. Each chunk points to the previous chunk of that
// file.
struct Chunk {
  WorkFile segment = 0;
  std::uint64_t offset = 0;
};

// The content of a chunk.
struct Rows {
  std::string bytes = {};
  std::size_t count = 0;
  bool are_packed = false;  // see FileEncoder::add_packed()
};

// Passes the chunks up to `last` to `use`, from the first on. Any thread may call it.
void read_chunks(const std::filesystem::path& folder, Chunk last, absl::FunctionRef<void(const Rows& rows)> use);

// Appends chunks to the log, which is divided into files called *segments*. Each unfinished output file *pins* the
// segment with its first chunk, and the segments before the first pinned one can be deleted. Use the object on the
// node's loop. Only its Syncs also run on the thread that commits a snapshot.
class Spool {
 public:
  // The folder that has the hidden one. With `is_private`, other users cannot open the hidden folder.
  struct Root {
    std::filesystem::path path;
    bool is_private = false;
  };

  explicit Spool(std::filesystem::path root);

  std::filesystem::path folder() const { return root_ / (".penstock-" + id_); }
  const std::string& id() const { return id_; }
  // Moves a spool that has no segment yet.
  void set_root(Root root) {
    root_ = std::move(root.path);
    is_private_ = root.is_private;
  }
  bool empty() const { return segments_.empty(); }
  WorkFile new_file() { return ++last_file_; }
  bool is_of_this_run(WorkFile file) const;

  // The chunks that add() gets between begin_writing() and finish_writing() are written together. They are void if
  // finish_writing() throws.
  void begin_writing();
  Chunk add(Chunk previous, const Rows& rows);
  void finish_writing();

  // Keeps this segment and all later ones.
  void pin(WorkFile segment) { ++segments_.at(segment).pins; }
  // Undoes one pin(), and returns the segments that the next snapshot does not need.
  std::vector<WorkFile> unpin(WorkFile segment);
  bool has(WorkFile segment) const { return segments_.contains(segment); }

  void saves(SavedState& saved);
  // Throws Error if a loaded segment is missing or too short.
  void check_files() const;
  // Throws Error if an fsync() has failed, because a later one would hide the loss.
  void check_syncs() const;
  // Takes a new number for this run. Call it before the first save. Returns the files of earlier runs that are no
  // segments.
  std::set<WorkFile> begin_run();

 private:
  struct Segment {
    std::uint64_t size = 0;
    std::size_t pins = 0;
  };
  class Syncs;

  std::filesystem::path root_;
  bool is_private_ = false;
  std::string id_;  // a random text, which keeps the hidden folders of several sinks apart
  WorkFile last_file_ = 0;
  std::map<WorkFile, Segment> segments_;
  std::shared_ptr<DiskFile> open_;  // the last segment, or null
  std::string unwritten_;           // the chunks since begin_writing()
  std::shared_ptr<Syncs> syncs_;    // null without persist()
};

}  // namespace penstock::detail::rolling
