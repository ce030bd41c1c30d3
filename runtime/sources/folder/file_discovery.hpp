// Finds the files that a source such as from_csv("in/*.csv") has yet to read. With the option watch, it keeps looking
// for new files. FolderInput uses it, and each storage has a subclass: DiskDiscovery and ObjectDiscovery.
//
// The *version* of a file is its FileStamp, which has its inode, size and times. A file's *turn* comes when the source
// is about to emit its records. That can be long after it was taken, because workers read files ahead.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/sources/folder/file_positions.hpp"

namespace penstock::detail {

// A complete file. Its name is relative to the folder of the pattern, and `version` is its stamp when it was found.
struct ArrivedFile {
  std::string name;
  FileStamp version;
};

// Compares the files of one shard with their FilePositions. A new file becomes ready, then is taken, and is confirmed
// at its turn. Without the option watch, the files are listed once. Not thread-safe. Throws FileError, or
// UnreadableFile if nothing matches, and nothing will.
class FileDiscovery {
 public:
  virtual ~FileDiscovery() = default;

  // Looks for new files, unless the last look was recent. If it returns a call, wait for that and look again. It
  // invalidates the rows of FilePositions, so the source must have no file open.
  virtual BackgroundCall* look() = 0;
  // Returns how long an idle source may wait until its next look.
  virtual Duration pause() const { return setup_.poll_interval; }
  // Returns the ready file that was begun earlier, or else the one with the first name.
  std::optional<ArrivedFile> take();
  // Checks a taken file when its turn has come. If it returns false, the file is skipped, or take() returns it again
  // later. `file` is null if the file is gone.
  virtual bool confirm(const ArrivedFile& taken, const InputFile* file);
  // Says that the source has found a change itself, which a listing in progress may have missed.
  virtual void distrust_listing() {}

  // Whether a file will probably be ready soon.
  virtual bool expects_more() const = 0;
  // The time of the last look that has seen all folders.
  TimePoint looked_at() const { return looked_at_; }
  // The files that are known, and not yet confirmed.
  virtual std::vector<std::string> pending() const;
  // Whether pending() has this name. Returns false for a file whose writer has stalled.
  virtual bool is_pending(const std::string& name) const { return ready_.contains(name) || is_taken(name); }
  virtual bool is_settling(const std::string& /*name*/) const { return false; }
  std::uint64_t ready_bytes() const { return ready_bytes_; }
  // The size of the files that were finished before the first listing.
  std::uint64_t earlier_bytes() const { return earlier_bytes_; }
  // Whether the name of the file with this stamp leads through a symbolic link.
  virtual bool has_link(const std::string& /*name*/, const FileStamp& /*file*/) const { return false; }

 protected:
  // The references must outlive the object.
  FileDiscovery(const FileSetup& setup, const FilePattern& pattern, Shard shard, FilePositions& positions,
                const Loop& loop)
      : setup_(setup), pattern_(pattern), shard_(shard), positions_(positions), loop_(loop) {}

  bool is_own(std::string_view name) const { return positions_.is_in_shard(name, shard_); }
  bool is_taken(const std::string& name) const { return taken_.contains(name); }
  // Returns whether the file is ready and stays so. A ready file that has changed is removed, to be judged again.
  bool stays_ready(const std::string& name, const std::optional<FileStamp>& version);
  void add_ready(const std::string& name, const FileStamp& version);
  // Reports that the first listing of this folder has no file. That is an error, unless the source watches or has read
  // files in earlier runs.
  void note_no_match(const std::string& folder) const;
  // Adds a file of the first listing to earlier_bytes(), if it was finished.
  void count_if_finished(const std::string& name);

  const FileSetup& setup_;
  const FilePattern& pattern_;
  const Shard shard_;
  FilePositions& positions_;
  const Loop& loop_;
  TimePoint looked_at_ = TimePoint::min();
  // An earlier run or attempt has read a part of this file, so take() returns it first.
  std::string begun_;

 private:
  std::map<std::string, FileStamp> ready_;
  std::set<std::string> taken_;  // the files that are taken, and not yet confirmed
  std::uint64_t ready_bytes_ = 0;
  std::uint64_t earlier_bytes_ = 0;
};

}  // namespace penstock::detail
