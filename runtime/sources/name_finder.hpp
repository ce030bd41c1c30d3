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

#include "runtime/sources/change_watch.hpp"
#include "runtime/sources/emitted_files.hpp"

namespace penstock::detail {

// It reads a folder once, and then follows its changes. It polls only folders that do not report all changes. It
// remembers the files that exist. Not thread-safe.
class NameFinder {
 public:
  // A polled folder is read when its time of change differs. File systems may update that time late or never, so it is
  // also read regularly: less often the more entries it has.
  static constexpr std::size_t kEntriesPerPoll = 500;

  explicit NameFinder(std::filesystem::path pattern, Disposal disposal = {});

  // Finds the files that have appeared since the last call.
  void look();
  // Returns the first path in sorted order that was found and still exists, or nothing.
  std::optional<std::string> next();

  // The element of the last next() has failed. Call it before the next look().
  void note_failure() { emitted_.note_failure(last_); }

  const ChangeWatch& watch() const { return watch_; }

  // Saves the files that were emitted. Call it before the first look() to load them.
  void saves(SavedState& saved) { emitted_.saves(saved); }

 private:
  using ByName = std::unordered_map<std::string, std::unique_ptr<EmittedFiles::Row>>;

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
  EmittedFiles emitted_;
  EmittedFiles::Row* last_ = nullptr;  // of the last next(), until the next look()
  bool has_dropped_restored_ = false;
  std::map<std::filesystem::path, Folder> folders_;
  std::set<std::filesystem::path> polled_;
  std::map<std::filesystem::path, std::set<std::string>> found_;  // the names that next() has not returned, by folder
};

}  // namespace penstock::detail
