// Finds the files that a source has yet to read, and passes them on when they are complete.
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

struct ArrivedFile {
  std::string name;
  FileStamp version;
};

// Without the option watch, it lists the files once, and all of them are ready. Not thread-safe. Throws FileError.
class FileDiscovery final : private FileLister::Listener {
 public:
  // The pause between two listings grows with the folder.
  static constexpr Duration kPausePerEntry = std::chrono::microseconds{50};
  // It is so many times longer if the kernel reports changes. The listing then finds those behind symbolic links.
  static constexpr int kTrust = 50;

  // The references must outlive it. Throws UnreadableFile if nothing matches, and nothing will.
  FileDiscovery(const FileSetup& setup, const FilePattern& pattern, Shard shard, FilePositions& positions,
                const Loop& loop);

  // Does nothing before the poll interval has passed. No file may be open in the ledger.
  void look();
  // Returns the ready file that was begun, or else the one with the first name.
  std::optional<ArrivedFile> take();
  // Call it at the file's turn. If it returns false, the file is gone, or take() returns it again later. `file` may be null.
  bool confirm(const ArrivedFile& taken, const FollowedFile* file);

  // Whether a file will probably be ready soon.
  bool expects_more() const { return settling_.held_from() != TimePoint::max(); }
  // The time of the last look that has seen all folders.
  TimePoint looked_at() const { return looked_at_; }
  // The files that are known, and not yet confirmed.
  std::vector<std::string> pending() const;
  // False for a file whose writer has stalled.
  bool is_pending(const std::string& name) const;
  bool is_settling(const std::string& name) const { return settling_.contains(name); }
  std::uint64_t ready_bytes() const { return ready_bytes_; }
  // Of the files that were finished before it was made.
  std::uint64_t earlier_bytes() const { return earlier_bytes_; }
  bool has_link(const std::string& name) const { return lister_.has_link(name); }

 private:
  bool is_own(std::string_view name) const { return positions_.is_in_shard(name, shard_); }
  void note_listing(const FileLister::Listing& listing) override;
  void note_change(const std::string& folder, const std::string& entry, FolderChange::Kind kind) override;
  std::vector<std::string> list(SeenFiles& seen);
  void warn_of_links_in_other_shards(const SeenFiles& own);
  std::string real_name_of(const std::string& name) const;
  bool add_changes(SeenFiles& seen);
  bool is_second_name(const std::string& name, const FileStamp& version);
  void note_all(SeenFiles& seen);
  void note(const std::string& name, const std::optional<FileStamp>& version);
  void add_ready(const std::string& name, const FileStamp& version);
  bool looks_unfinished(const std::shared_ptr<FollowedFile>& file) const;

  const FileSetup& setup_;
  const FilePattern& pattern_;
  const Shard shard_;
  FilePositions& positions_;
  const Loop& loop_;
  TimePoint now_;  // of the last look
  TimePoint looked_at_ = TimePoint::min();

  const std::unique_ptr<ChangeWatch> watch_;
  FileLister lister_{pattern_, watch_.get(), *this, true};
  SkippedFiles skipped_{setup_, pattern_};
  std::vector<std::string> listed_;  // by the listing in progress
  std::size_t entries_ = 0;          // that it has looked at
  std::set<std::string> changed_;    // files that the watch has just reported
  bool is_local_ = true;
  bool is_watched_ = true;
  TimePoint may_list_;
  TimePoint must_list_;
  bool lacks_folders_ = false;  // they have changed since the last listing

  SettlingFiles settling_;
  std::map<std::string, FileStamp> ready_;
  std::set<std::string> taken_;  // and not yet confirmed
  std::string begun_;
  std::uint64_t ready_bytes_ = 0;
  std::uint64_t earlier_bytes_ = 0;
};

}  // namespace penstock::detail
