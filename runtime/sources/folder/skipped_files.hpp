// Names in the log the data that a pattern leaves out, and the tables that a listing cannot read correctly.
#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <unordered_set>

#include "runtime/files/file_lister.hpp"

namespace penstock::detail {

// Not thread-safe.
class SkippedFiles {
 public:
  // It names each file once, until it has named so many.
  static constexpr std::size_t kMostRemembered = 100'000;
  // It looks at about so many entries in a skipped folder, to find out whether that has data.
  static constexpr std::size_t kMostSearched = 1000;
  // With the option watch, a file with a name such as a.tmp is expected to be renamed within this time after a change.
  static constexpr Duration kAbandonedAfter = std::chrono::minutes{1};

  // Both must outlive it.
  SkippedFiles(const FileSetup& setup, const FilePattern& pattern) : setup_(setup), pattern_(pattern) {}

  void check(const FileLister::Listing& listing);
  // Looks for a table of which the folder of the pattern is a part.
  void check_above();
  void warn(const std::string& name, const std::string& text);

 private:
  bool check_table(const std::filesystem::path& folder, const std::string& entry);
  void check_folder(const FileLister::Listing& listing, const std::string& entry);
  bool has_data(const std::string& folder, FilePattern::States states, bool is_hidden, std::size_t& searched) const;
  bool is_data(const std::string& name, bool is_hidden) const;
  bool may_be_renamed(const std::string& name) const;
  bool is_first(const std::string& name);

  const FileSetup& setup_;
  const FilePattern& pattern_;
  std::unordered_set<std::string> named_;
};

}  // namespace penstock::detail
