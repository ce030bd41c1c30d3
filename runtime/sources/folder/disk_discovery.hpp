// Finds the local files that a source has yet to read. With the option watch, it passes each new file on when its writer
// has finished it. file_discovery.hpp explains the words.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/files/change_watch.hpp"
#include "runtime/sources/folder/disk_positions.hpp"
#include "runtime/sources/folder/file_discovery.hpp"
#include "runtime/sources/folder/settling_files.hpp"
#include "runtime/sources/folder/skipped_files.hpp"

namespace penstock::detail {

// Lists and watches the folders of a pattern. With the option watch, a new file settles (SettlingFiles) before it is
// ready. Not thread-safe.
class DiskDiscovery final : public FileDiscovery, private FileLister::Listener {
 public:
  // The pause between two listings grows with the folder.
  static constexpr Duration kPausePerEntry = std::chrono::microseconds{50};
  // The pause is longer by this factor if the kernel reports changes. Listings are then still needed for the changes
  // behind symbolic links, which it does not report.
  static constexpr int kTrust = 50;

  // The references must outlive the object. Throws UnreadableFile if nothing matches, and nothing will.
  DiskDiscovery(const FileSetup& setup, const FilePattern& pattern, Shard shard, DiskPositions& positions,
                const Loop& loop);

  BackgroundCall* look() override;
  bool confirm(const ArrivedFile& taken, const InputFile* file) override;

  bool expects_more() const override { return settling_.held_from() != TimePoint::max(); }
  std::vector<std::string> pending() const override;
  bool is_pending(const std::string& name) const override;
  bool is_settling(const std::string& name) const override { return settling_.contains(name); }
  bool has_link(const std::string& name, const FileStamp& file) const override { return lister_.has_link(name, file); }

 private:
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
  bool looks_unfinished(const std::shared_ptr<FollowedFile>& file) const;

  DiskPositions& files_;  // the positions of the base class, with their own type
  TimePoint now_;         // the time of the last look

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
};

}  // namespace penstock::detail
