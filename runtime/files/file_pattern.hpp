// Decides which files the path of a source stands for. The path may be one file, a folder, or a pattern such as
// "in/**/*.csv". All sources of files share this matcher.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/files/object_store.hpp"

namespace penstock::detail {

// Whether the path has one of the special characters of a pattern.
bool has_wildcards(const std::string& path);

// A path that is split into a fixed folder and the parts after it, which may have wildcards. The names of files are
// relative to that folder. Only narrow_to_object() changes a pattern, so any thread may use it otherwise.
class FilePattern {
 public:
  // Says what the files contain, which decides about the names that the pattern skips. kAnything is for filenames(),
  // kLines for plain text, kRecords for formats such as CSV, and kColumns for Parquet.
  enum class Content : std::uint8_t { kAnything, kLines, kRecords, kColumns };

  // With `is_one_file`, the path is taken literally. Throws Error if the pattern is invalid. The message begins with
  // `subject`.
  FilePattern(const std::string& path, bool is_one_file, Content content, const std::string& subject);

  // of_names() returns the pattern of filenames(), which also matches folders and unfinished files. MissingPath says
  // what a path without wildcards means if it does not exist.
  enum class MissingPath : std::uint8_t { kIsFolder, kIsFile };
  static FilePattern of_names(const std::filesystem::path& pattern, MissingPath missing = MissingPath::kIsFolder);

  bool is_one_file() const { return is_one_file_; }
  // Whether the path names a folder, and has no wildcards.
  bool is_folder() const { return is_folder_; }
  bool is_of_names() const { return content_ == Content::kAnything; }
  bool is_of_objects() const { return is_object_path(folder_.native()); }
  // Only the storage knows whether a path such as "s3://shop/sales" names one object. The pattern takes it for a folder
  // until narrow_to_object() is called. possible_object() returns such a path, or else an empty text.
  const std::string& possible_object() const { return possible_object_; }
  void narrow_to_object();
  std::string path_of(const std::string& name) const { return root_.empty() && name.empty() ? "." : root_ + name; }
  // Returns the name that path_of() turns into this path.
  std::string name_of(const std::string& path) const { return path == "." ? "" : path.substr(root_.size()); }
  // folder() is the last folder before the wildcards, and parts() is the rest of the pattern.
  const std::filesystem::path& folder() const { return folder_; }
  const std::vector<std::string>& parts() const { return parts_; }

  bool matches(const std::string& name) const { return has_matched(states_of(name, false)); }
  // Whether the pattern matches the file, for any spelling of its path. The file need not exist.
  bool finds(const std::filesystem::path& file) const;

  // ---- matching a path name by name, as a listing of folders does

  // The states say how far the names of a path have matched so far. Bit i says that parts()[i] may match the next name.
  // The bit after the last part says that the whole pattern has matched. Begin with start(), and call step() for each
  // name.
  using States = std::uint64_t;
  // The kind of the next name in a path. kAny matches as if wildcards skipped no hidden or unfinished names.
  enum class Entry : std::uint8_t { kFile, kFolder, kLinkToFolder, kAny };

  States start() const { return with_empty_matches(1); }
  States step(States states, const std::string& name, Entry entry) const;
  bool has_matched(States states) const { return (states >> parts_.size()) != 0; }
  // Whether a longer path could match, so that a folder with these states is worth listing.
  bool may_go_on(States states) const { return (states & ~(States{1} << parts_.size())) != 0; }

 private:
  FilePattern() = default;
  void split_off_name();
  void split_key(const std::string& path);
  void finish(const std::string& subject);
  bool skips(std::string_view name, bool is_folder, std::string_view part) const;
  States with_empty_matches(States states) const;
  States states_of(const std::string& name, bool looks_for_links) const;

  Content content_ = Content::kAnything;
  bool is_one_file_ = false;
  bool is_folder_ = false;
  std::string possible_object_;
  std::filesystem::path folder_;
  std::string root_;  // folder_ as a prefix of names: empty, or with a final slash
  std::vector<std::string> parts_;
};

// Returns the shard that reads the file with this name. Saved states rely on the result, so it must not change.
std::size_t shard_of_file(std::string_view name, std::size_t shards);

}  // namespace penstock::detail
