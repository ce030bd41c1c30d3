// Warns the user of data that the pattern of a source leaves out, such as hidden files and linked folders, so that no
// input is skipped silently. It also warns of tables such as Delta or Iceberg. Only their logs say which files are
// valid, so reading all files gives wrong rows. FileDiscovery shows it each listing of a folder.
#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <unordered_set>

#include "runtime/files/file_lister.hpp"

namespace penstock::detail {

// Examines the listings of one source, and logs one warning for each name. Not thread-safe.
class SkippedFiles {
 public:
  // After this number of names, it forgets them all, and may warn of them again.
  static constexpr std::size_t kMostRemembered = 100'000;
  // It looks at about this number of entries in a skipped folder, to find out whether that folder has data.
  static constexpr std::size_t kMostSearched = 1000;
  // With the option watch, a file with a name such as a.tmp is expected to be renamed within this time after a change.
  static constexpr Duration kAbandonedAfter = std::chrono::minutes{1};

  // The setup and the pattern must outlive the object.
  SkippedFiles(const FileSetup& setup, const FilePattern& pattern) : setup_(setup), pattern_(pattern) {}

  // Warns of the entries of one folder that are skipped although they seem to have data, and of the logs of tables.
  void check(const FileLister::Listing& listing);
  // Warns if the folder of the pattern is a part of a table whose log is in a folder above it.
  void check_above();
  // Logs a warning about this name, unless it has had one.
  void warn(const std::string& name, const std::string& text);

 private:
  bool check_table(const std::filesystem::path& folder, const std::string& entry);
  // Warns if a sub-folder that the pattern does not enter has data.
  void check_folder(const FileLister::Listing& listing, const std::string& entry);
  bool has_data(const std::string& folder, FilePattern::States states, bool is_hidden, std::size_t& searched) const;
  bool is_data(const std::string& name, bool is_hidden) const;
  // Whether the entry is so new that its writer may still give it its final name.
  bool may_be_renamed(const std::string& name) const;
  // Adds the name to named_, the names that have had a warning. Returns false if it was there already.
  bool is_first(const std::string& name);

  const FileSetup& setup_;
  const FilePattern& pattern_;
  std::unordered_set<std::string> named_;
};

}  // namespace penstock::detail
