// The files that the path of a source stands for. Their names are relative to the last folder before the wildcards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/sources/file_source.hpp"

namespace penstock::detail {

class FilePattern {
 public:
  // Whether the path of the source is a folder or a pattern at the moment.
  static bool means_many(const FileSetup& setup);
  // Throws Error if the pattern is invalid.
  explicit FilePattern(const FileSetup& setup);

  bool is_one_file() const { return is_one_file_; }
  std::string path_of(const std::string& name) const { return root_.empty() && name.empty() ? "." : root_ + name; }

  bool matches(const std::string& name) const { return has_matched(states_of(name)); }
  // Whether files in this folder may match.
  bool enters(const std::string& name) const { return may_go_on(states_of(name)); }
  // Like matches(), for any spelling of a path. The file need not exist.
  bool finds(const std::filesystem::path& file) const;

  struct Listing {
    std::vector<std::string> names;  // they may also be those of pipes or broken links
    std::size_t entries = 0;         // that were looked at
    std::string skipped_folder;      // one that a path without wildcards leaves out
  };
  // Calls `entering` before it reads a folder. That name is empty or ends with a slash. Throws FileError.
  using Entering = absl::FunctionRef<void(const std::string& name)>;
  Listing list(Entering entering) const;

 private:
  // Bit i says that parts_[i] may match the next name of a path. The bit after the last part is a match.
  using States = std::uint64_t;

  States with_empty_matches(States states) const;
  States step(States states, const char* name, bool is_link) const;
  States states_of(const std::filesystem::path& name) const;
  bool has_matched(States states) const { return (states >> parts_.size()) != 0; }
  bool may_go_on(States states) const { return (states & ~(States{1} << parts_.size())) != 0; }
  void list(const std::string& folder, States states, Entering entering, Listing& listing) const;

  const bool is_one_file_;
  bool is_folder_ = false;
  std::string root_;  // empty, or it ends with a slash
  std::vector<std::string> parts_;
};

// The shard that reads the file with this name. Saved states rely on it, so it must not change.
std::size_t shard_of_file(std::string_view name, std::size_t shards);

}  // namespace penstock::detail
