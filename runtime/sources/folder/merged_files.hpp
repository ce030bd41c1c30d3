// Warns of a new file that repeats the records of earlier ones, as after `cat 1.csv 2.csv >all.csv`. Such a file is
// still read, because other records may look the same, and skipping them would lose data.
//
// The *opening* of a text file is a checksum of its first lines after the header. The source looks for known openings
// near the start of each new file. A Parquet file has no opening, and neither has an object that a worker has read
// whole. For these, the source compares the number of records with that of the files that leave the folder.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/sources/file_source.hpp"
#include "runtime/files/file_pattern.hpp"

namespace penstock::detail {

// runtime/persist/state-file.md defines these checksums, so they must not change.
struct FileOpening {
  bool is_empty() const { return lines == 0; }

  std::uint64_t lines = 0;
  std::uint64_t first = 0;  // the checksum of the first line
  std::uint64_t all = 0;    // the checksum of the checksums of all lines
};

// An index of the finished files. It is not saved, because their rows fill it again. Not thread-safe.
class MergedFiles {
 public:
  static constexpr std::size_t kMostOpenings = 100'000;

  struct File {
    std::string name;
    std::uint64_t records = 0;
    std::int64_t modified = 0;
    FileOpening opening = {};
  };
  using HasLeft = absl::FunctionRef<bool(const std::string& name)>;

  // The setup and the pattern must outlive the object.
  MergedFiles(const FileSetup& setup, const FilePattern& pattern);

  // Checks and adds a file that was just finished, and returns its opening. Throws FileError.
  FileOpening examine(File file, const InputFile& content, HasLeft has_left);
  // Adds a file of an earlier run.
  void add(const File& file);
  void clear();

  // A look at the folder notes each finished file that has left, and then ends.
  void note_departure(const File& file);
  void end_look();

 private:
  struct Entry {
    File file;
    // This is the number of the last earlier entry with the same first line, or 0. Entries count from 1.
    std::uint64_t previous = 0;
  };
  // The sum of some files that have left the folder.
  struct Parts {
    void add(const File& file);
    bool add_up_to(const File& file) const;

    std::string first = {};
    std::size_t files = 0;
    std::uint64_t records = 0;
    std::int64_t modified = 0;  // the latest time
    bool lack_openings = false;
  };
  // A file that is unusually long, with the files that have left since it was read.
  struct LongFile {
    File file;
    Parts parts = {};
  };

  void add_opening(const File& file);
  bool note_length(std::uint64_t records);
  const File* find_at(std::span<const std::uint64_t> lines, std::uint64_t most_records) const;
  bool warn_of_lines(const File& file, std::span<const std::uint64_t> lines, HasLeft has_left) const;
  bool warn_of_length(const File& file, const Parts& parts) const;
  void warn(const File& file, const std::string& evidence) const;

  const FileSetup& setup_;
  const FilePattern& pattern_;
  const std::optional<char> line_end_;
  std::deque<Entry> entries_;
  std::uint64_t evicted_ = 0;                                // the number of entries before entries_
  std::unordered_map<std::uint64_t, std::uint64_t> newest_;  // the number of an entry, by its first line
  std::deque<std::uint64_t> lengths_;                        // the records of the last files
  std::uint64_t most_records_ = 0;
  std::deque<LongFile> long_files_;
  Parts leaving_;  // These files leave in the present look.
  Parts left_;     // These have left in the last look that had any.
};

}  // namespace penstock::detail
