// Saves which files filenames() has emitted, so that a restart does not emit them again.
//
// Their names are relative to the folder of the pattern. So a restart finds them under any spelling of that folder, and
// after it was moved. In a copy of the folder, it recognises them by their content.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "penstock/detail/state/saved_table.hpp"
#include "runtime/files/file_identity.hpp"
#include "runtime/files/file_pattern.hpp"
#include "runtime/sources/folder/unsaved_files.hpp"

namespace penstock::detail {

// A saved table with one row for each emitted file. It keeps the rows of earlier runs until take_restored() hands them
// out. The caller owns all other rows. Not thread-safe.
class EmittedFiles {
 public:
  struct File {
    std::string name;         // absolute if it is not in the folder
    FileStamp stamp;          // taken when the file was emitted
    bool stays = false;       // move_to and remove must spare the file, for example after a failure
    bool has_sample = false;  // whether the next two members are set; they recognise a copy
    std::uint64_t sampled_size = 0;
    std::uint64_t sample = 0;  // a checksum of both ends of the first `sampled_size` bytes
  };
  // The file is forgotten when its row is destroyed.
  using Row = SavedTable<File>::Row;

  // `disposal` has the options move_to and remove of filenames(). They move or remove a file after a committed snapshot
  // has recorded it.
  EmittedFiles(std::filesystem::path pattern, Disposal disposal);

  // Returns the row of this file if an earlier run has emitted it, or null.
  std::unique_ptr<Row> take_restored(const std::filesystem::path& path, const FileStamp& now);
  // Returns a new row for the file. Call it before the file is emitted.
  std::unique_ptr<Row> add(const std::filesystem::path& path, const FileStamp& now);
  // Notes that the element of the last add() has failed, so its file must stay. The row may be null.
  void note_failure(Row* row);
  // Forgets the files of earlier runs that no longer exist.
  void drop_restored();
  // Whether this run or an earlier one has emitted a file.
  bool has_any() const { return count_ > 0 || !restored_.empty(); }

  // Saves or loads the rows. Throws Error if it cannot tell whether a file is a copy of an emitted one.
  void saves(SavedState& saved);

 private:
  struct Folder {
    std::string path;
    FileStamp stamp;
  };
  // Says how a file in the present folder relates to the emitted file with its name: it is the same file, a copy of it,
  // or another file, or there is no way to tell.
  enum class Likeness : std::uint8_t { kSame, kCopy, kOther, kUnknown };

  // Returns the name under which a file is saved. It is empty without persist().
  std::string name_of(const std::filesystem::path& path) const;
  Likeness compare(const File& file, const std::filesystem::path& before, const std::filesystem::path& path) const;
  void load(SavedState& saved, std::vector<std::unique_ptr<Row>> rows);
  std::string lost_files(const SavedState& saved) const;
  void save(SavedState& saved);

  const std::filesystem::path pattern_;
  const Disposal disposal_;
  std::optional<FilePattern> split_;  // pattern_ as a folder and its parts; empty without persist()
  Folder folder_;                     // as of the last snapshot; its path is empty in the state of an earlier release
  std::uint64_t count_ = 0;           // the number of files that were emitted in all runs
  SavedTable<File> rows_;
  // These rows of earlier runs have not been handed out by take_restored().
  std::unordered_map<std::string, std::unique_ptr<Row>> restored_;
  // Tracks the emitted files that no committed snapshot has yet, and moves or removes them after the commit.
  std::shared_ptr<UnsavedFiles> unsaved_;
};

}  // namespace penstock::detail
