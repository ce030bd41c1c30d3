// Finds the files that match a pattern, each file once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/sources/change_watch.hpp"

namespace penstock::detail {

// Tells a file from an earlier one with the same name. The inode number alone does not, because it is reused.
struct FileStamp {
  // Returns nothing if the file does not exist. Does not follow a symbolic link.
  static std::optional<FileStamp> of(const std::filesystem::path& path);

  std::uint64_t inode = 0;
  std::uint64_t born = 0;        // 0 if the file system does not tell
  std::uint64_t generation = 0;  // likewise
  std::uint64_t changed = 0;     // by a write or a rename, for example
};

// It reads a folder once, and then follows its changes. It polls only folders that do not report all changes. It
// remembers the files that exist. Not thread-safe.
class NameFinder {
 public:
  // A polled folder is read when its time of change differs. File systems may update that time late or never, so it is
  // also read regularly: less often the more entries it has.
  static constexpr std::size_t kEntriesPerPoll = 500;

  explicit NameFinder(std::filesystem::path pattern);

  // Finds the files that have appeared since the last call.
  void look();
  // Returns the first path in sorted order that was found and still exists, or nothing.
  std::optional<std::string> next();

  const ChangeWatch& watch() const { return watch_; }

  // Saves the files that were emitted. Call it before the first look() to load them.
  void saves(SavedState& saved);

 private:
  struct Emitted {
    Emitted(SavedRows& all, std::string its_path, const FileStamp& its_stamp);
    ~Emitted() { rows.erase(row); }
    Emitted(const Emitted&) = delete;
    Emitted& operator=(const Emitted&) = delete;

    SavedRows& rows;
    const std::string path;
    const FileStamp stamp;
    SavedRow row;
  };
  using ByName = std::unordered_map<std::string, std::unique_ptr<Emitted>>;

  struct Folder {
    std::size_t level = 0;  // its entries have to match parts_[level]
    int watch = ChangeWatch::kNoWatch;
    bool reports_all = false;
    bool may_be_swapped = false;  // without a change in a watched folder
    bool complained = false;
    std::uint64_t changed = 0;
    std::size_t polls_left = 0;
    ByName emitted = {};
  };

  std::unique_ptr<Emitted> take_restored(const std::string& path, const FileStamp& now);
  void drop_restored();
  void choose_root();
  void apply(const FolderChange& change);
  void poll(const std::filesystem::path& path);
  bool read(const std::filesystem::path& path, Folder& folder, std::set<std::string>& names);
  void scan(const std::filesystem::path& path, Folder& folder);
  void note_file(const std::filesystem::path& path, Folder& folder, const std::string& name, bool has_left);
  void note_subfolder(const std::filesystem::path& path, std::size_t level);
  void forget(const std::filesystem::path& path);
  bool matches(const Folder& folder, const std::string& name) const;
  bool has_files(const Folder& folder) const { return folder.level + 1 == parts_.size(); }

  const std::filesystem::path pattern_;
  std::filesystem::path root_;      // the last folder before the wildcards
  std::vector<std::string> parts_;  // the rest of the pattern
  ChangeWatch watch_;
  SavedRows rows_;
  ByName restored_;  // by path: files of an earlier run that next() has not come to
  bool has_dropped_restored_ = false;
  std::map<std::filesystem::path, Folder> folders_;
  std::set<std::filesystem::path> polled_;
  std::map<std::filesystem::path, std::set<std::string>> found_;  // the names that next() has not returned, by folder
};

}  // namespace penstock::detail
