// When a log is rotated, its path leads to a new file: app.log becomes app.log.1, and a new app.log begins. That may
// happen several times while the reader is busy. Rotations finds and opens each file that the path has led to, in
// order, so that Tail misses none.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "runtime/files/change_watch.hpp"
#include "runtime/files/followed_file.hpp"

namespace penstock::detail {

// Watches the folders of one path, and opens its new files in their order. A file may have been renamed several times
// before update() is called, so the class follows the renames that the kernel reports. If such reports are missing, it
// deduces the order from the names and times of the files in the folder. Not thread-safe.
class Rotations {
 public:
  // The most files that wait to be opened, and whose renames are followed. With more, the folder is searched instead.
  static constexpr std::size_t kMaxArrivals = 1024;

  struct Update {
    std::vector<std::shared_ptr<FollowedFile>> files;  // oldest first
    std::size_t missed = 0;                            // files that were gone before they could be opened
    bool maybe_missed = false;                         // whether files may have come and gone unnoticed
    std::string complaint;                             // why the file at the path cannot be opened
  };

  Rotations(std::filesystem::path path, Duration poll_interval);

  // Opens up to `most` files that the path has led to since the last call. Does not throw.
  Update update(std::size_t most);

  // Says which file is known already. Call it before the first update(), which then returns only later files.
  void continue_after(std::shared_ptr<FollowedFile> newest);
  // The path without symbolic links, after the first update().
  const std::filesystem::path& target() const { return names_.back(); }
  ChangeWatch& watch() { return watch_; }

 private:
  // A file that the path has led to, and that is not open yet.
  struct Arrival {
    std::filesystem::path path;  // empty if the file is gone, or in the middle of a rename
    std::uint32_t rename = 0;    // in the middle of a rename, the number that pairs its two reports
  };

  bool take_changes(const std::vector<Arrival>& plan);
  void note_added(const std::filesystem::path& path, const FolderChange& change);
  void note_removed(const std::filesystem::path& path, const FolderChange& change);
  void follow_links();
  bool is_followed(const std::filesystem::path& path) const;
  std::vector<Arrival> search(bool late, Update& update) const;
  void open(std::vector<Arrival>& plan, std::size_t most, Update& update) const;
  void wait_for_renames() const;

  const std::filesystem::path path_;
  const Duration poll_interval_;
  ChangeWatch watch_;
  std::vector<std::filesystem::path> names_;  // the path and the target of each link, in folders without links
  std::vector<Arrival> arrivals_;
  std::shared_ptr<FollowedFile> newest_;  // stays open, so that no other file gets its id
  std::filesystem::path newest_name_;     // the result of target() when newest_ was opened
  bool overflowed_ = false;  // reports were lost or there were too many arrivals, so the folder must be searched
  // The time of the last successful update().
  std::chrono::steady_clock::time_point updated_ = std::chrono::steady_clock::now();
};

}  // namespace penstock::detail
