// The hidden folder of a sink, and the log in it that has the rows of all unpublished files. docs/rolled-state.md has its format.
//
// One log needs one descriptor, and one fsync() for each snapshot, however many files are incomplete. Each run writes only files
// with its own number. So a copy that has lost its lock cannot damage the data of its successor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/saved_state.hpp"
#include "runtime/formats/rolled/disk.hpp"

namespace penstock::detail::rolling {

// A file in the hidden folder: the run in the upper half, and a counter in the lower. 0 means none.
using WorkFile = std::uint64_t;
std::filesystem::path path_in(const std::filesystem::path& folder, WorkFile file);

// Some rows of one output file. Each chunk points to the one before it.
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

class Spool {
 public:
  explicit Spool(std::filesystem::path root);

  std::filesystem::path folder() const { return root_ / (".penstock-" + id_); }
  WorkFile new_file() { return ++last_file_; }
  bool is_of_this_run(WorkFile file) const;

  // The chunks between these two calls are written together. They are void if finish_writing() throws.
  void begin_writing();
  Chunk add(Chunk previous, const Rows& rows);
  void finish_writing();

  // Keeps this segment and all later ones.
  void pin(WorkFile segment) { ++segments_.at(segment).pins; }
  // Returns the segments that the next snapshot no longer needs.
  std::vector<WorkFile> unpin(WorkFile segment);
  bool has(WorkFile segment) const { return segments_.contains(segment); }

  void saves(SavedState& saved);
  // Throws Error if a loaded segment is missing or too short.
  void check_files() const;
  // Throws Error if an fsync() has failed, because a later one would hide the loss.
  void check_syncs() const;
  // Call it before the first save. Returns the files of earlier runs that are no segments.
  std::set<WorkFile> begin_run();

 private:
  struct Segment {
    std::uint64_t size = 0;
    std::size_t pins = 0;
  };
  class Syncs;

  const std::filesystem::path root_;
  std::string id_;
  WorkFile last_file_ = 0;
  std::map<WorkFile, Segment> segments_;
  std::shared_ptr<DiskFile> open_;  // the last segment, or null
  std::string unwritten_;
  std::shared_ptr<Syncs> syncs_;  // null without persist()
};

}  // namespace penstock::detail::rolling
