// The files that the path of a source stands for. Their names are relative to the last folder before the wildcards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::detail {

// Whether the path has one of the special characters of a pattern.
bool has_wildcards(const std::string& path);

class FilePattern {
 public:
  // Says what the files contain, which decides about the names that the pattern skips.
  enum class Content : std::uint8_t { kAnything, kLines, kRecords, kColumns };

  // Throws Error if the pattern is invalid. The message begins with `subject`.
  FilePattern(const std::string& path, bool is_one_file, Content content, const std::string& subject);

  // The pattern of filenames(). It also matches folders and unfinished files.
  enum class MissingPath : std::uint8_t { kIsFolder, kIsFile };
  static FilePattern of_names(const std::filesystem::path& pattern, MissingPath missing = MissingPath::kIsFolder);

  bool is_one_file() const { return is_one_file_; }
  // Whether the path names a folder, and has no wildcards.
  bool is_folder() const { return is_folder_; }
  bool is_of_names() const { return content_ == Content::kAnything; }
  std::string path_of(const std::string& name) const { return root_.empty() && name.empty() ? "." : root_ + name; }
  // The opposite of path_of().
  std::string name_of(const std::string& path) const { return path == "." ? "" : path.substr(root_.size()); }
  // The last folder before the wildcards, and the rest of the pattern.
  const std::filesystem::path& folder() const { return folder_; }
  const std::vector<std::string>& parts() const { return parts_; }

  bool matches(const std::string& name) const { return has_matched(states_of(name, false)); }
  // Like matches(), for any spelling of a path. The file need not exist.
  bool finds(const std::filesystem::path& file) const;

  // ---- to match a path name by name

  // Bit i says that parts()[i] may match the next name of a path. The bit after the last part is a match.
  using States = std::uint64_t;
  // kAny matches as if wildcards skipped nothing.
  enum class Entry : std::uint8_t { kFile, kFolder, kLinkToFolder, kAny };

  States start() const { return with_empty_matches(1); }
  States step(States states, const std::string& name, Entry entry) const;
  bool has_matched(States states) const { return (states >> parts_.size()) != 0; }
  bool may_go_on(States states) const { return (states & ~(States{1} << parts_.size())) != 0; }

 private:
  FilePattern() = default;
  void split_off_name();
  void finish(const std::string& subject);
  bool skips(std::string_view name, bool is_folder, std::string_view part) const;
  States with_empty_matches(States states) const;
  States states_of(const std::filesystem::path& name, bool looks_for_links) const;

  Content content_ = Content::kAnything;
  bool is_one_file_ = false;
  bool is_folder_ = false;
  std::filesystem::path folder_;
  std::string root_;  // the same, but empty or with a final slash
  std::vector<std::string> parts_;
};

// The shard that reads the file with this name. Saved states rely on it, so it must not change.
std::size_t shard_of_file(std::string_view name, std::size_t shards);

}  // namespace penstock::detail
