// Finds the files that a source such as from_csv("in/*.csv") has yet to read. With the option watch, it keeps looking
// for new files, and passes each on when its writer has finished it. FolderInput uses it.
//
// The *version* of a file is its FileStamp, which has its inode, size and times. A file's *turn* comes when the source
// is about to emit its records. That can be long after it was taken, because workers read files ahead.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/files/change_watch.hpp"
#include "runtime/sources/folder/file_positions.hpp"
#include "runtime/sources/folder/settling_files.hpp"
#include "runtime/sources/folder/skipped_files.hpp"

namespace penstock::detail {

// A complete file. Its name is relative to the folder of the pattern, and `version` is its stamp when it was found.
struct ArrivedFile {
  std::string name;
  FileStamp version;
};

// Lists and watches the folders of a pattern, and compares the files of its shard with their FilePositions. A new file
// first settles (SettlingFiles), then is ready, then is taken, and is confirmed at its turn. Without the option watch,
// the files are listed once, and all of them are ready. Not thread-safe. Throws FileError.
class FileDiscovery final : private FileLister::Listener {
 public:
  // The pause between two listings grows with the folder.
  static constexpr Duration kPausePerEntry = std::chrono::microseconds{50};
  // The pause is longer by this factor if the kernel reports changes. Listings are then still needed for the changes
  // behind symbolic links, which it does not report.
  static constexpr int kTrust = 50;

  // The references must outlive the object. Throws UnreadableFile if nothing matches, and nothing will.
  FileDiscovery(const FileSetup& setup, const FilePattern& pattern, Shard shard, FilePositions& positions,
                const Loop& loop);

  // Looks for new files, unless the poll interval has not passed yet. It invalidates the rows of FilePositions, so the
  // source must have no file open.
  void look();
  // Returns the ready file that was begun earlier, or else the one with the first name.
  std::optional<ArrivedFile> take();
  // Checks a taken file when its turn has come. If it returns false, the file is skipped, or take() returns it again
  // later. `file` is null if the file is gone.
  bool confirm(const ArrivedFile& taken, const FollowedFile* file);

  // Whether a file will probably be ready soon.
  bool expects_more() const { return settling_.held_from() != TimePoint::max(); }
  // The time of the last look that has seen all folders.
  TimePoint looked_at() const { return looked_at_; }
  // The files that are known, and not yet confirmed.
  std::vector<std::string> pending() const;
  // Whether pending() has this name. Returns false for a file whose writer has stalled.
  bool is_pending(const std::string& name) const;
  bool is_settling(const std::string& name) const { return settling_.contains(name); }
  std::uint64_t ready_bytes() const { return ready_bytes_; }
  // The size of the files that were finished before this object was made.
  std::uint64_t earlier_bytes() const { return earlier_bytes_; }
  // Whether the name of the file with this stamp leads through a symbolic link.
  bool has_link(const std::string& name, const FileStamp& file) const { return lister_.has_link(name, file); }

 private:
  bool is_own(std::string_view name) const { return positions_.is_in_shard(name, shard_); }
  void note_listing(const FileLister::Listing& listing) override;
  void note_change(const std::string& folder, const std::string& entry, FolderChange::Kind kind) override;
  std::vector<std::string> list(SeenFiles& seen);
  void warn_of_links_in_other_shards(const SeenFiles& own);
  std::string real_name_of(const std::string& name, const FileStamp& file) const;
  bool add_changes(SeenFiles& seen);
  bool is_second_name(const std::string& name, const FileStamp& version);
  // Updates the positions with the files of one look, and makes those files ready that have settled.
  void note_all(SeenFiles& seen);
  void note(const std::string& name, const std::optional<FileStamp>& version);
  void add_ready(const std::string& name, const FileStamp& version);
  bool looks_unfinished(const std::shared_ptr<FollowedFile>& file) const;

  const FileSetup& setup_;
  const FilePattern& pattern_;
  const Shard shard_;
  FilePositions& positions_;
  const Loop& loop_;
  TimePoint now_;  // the time of the last look
  TimePoint looked_at_ = TimePoint::min();

  const std::unique_ptr<ChangeWatch> watch_;
  FileLister lister_{pattern_, watch_.get(), *this, true};
  SkippedFiles skipped_{setup_, pattern_};
  std::vector<std::string> listed_;  // the names that the listing in progress has found
  std::size_t entries_ = 0;          // the number of entries that this listing has looked at
  std::set<std::string> changed_;    // files that the watch has just reported
  // These flags say whether all folders are on local file systems, and whether the kernel reports changes in all of
  // them.
  bool is_local_ = true;
  bool is_watched_ = true;
  // The next listing is due at may_list_ if folders have changed, and otherwise at must_list_.
  TimePoint may_list_;
  TimePoint must_list_;
  bool lacks_folders_ = false;  // folders have changed since the last listing

  SettlingFiles settling_;
  std::map<std::string, FileStamp> ready_;
  std::set<std::string> taken_;  // the files that are taken, and not yet confirmed
  // An earlier run or attempt has read a part of this file, so take() returns it first.
  std::string begun_;
  std::uint64_t ready_bytes_ = 0;
  std::uint64_t earlier_bytes_ = 0;
};

}  // namespace penstock::detail
