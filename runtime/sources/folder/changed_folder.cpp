// The part of FilePositions that notices a pattern whose fixed folder has moved up or down since the last run, as from
// "in/2026/*" to "in/*/*". Names are relative to that folder, so the same files then have other names.
#include <algorithm>

#include "runtime/files/checksum.hpp"
#include "runtime/sources/folder/file_positions.hpp"
#include "runtime/state/afresh.hpp"

namespace penstock::detail {

std::uint64_t FilePositions::id_of_folder(const std::string& path) const {
  return pattern_.is_of_objects() ? Checksum().add(path).all_bits() : stamp_of_target(path).inode;
}

// A new folder may get the inode of a deleted one, so a local folder must also contain a known file.
bool FilePositions::is_former_folder(const std::string& path) const {
  const auto is_there = [&path](const auto& row) {
    const FileStamp& known = (*row.second)->version;
    const std::optional<FileStamp> now = FileStamp::of_regular(path + row.first);
    return now && now->inode == known.inode && now->modified == known.modified;
  };
  return id_of_folder(path) == folder_ && (pattern_.is_of_objects() || std::ranges::any_of(rows_, is_there));
}

void FilePositions::check_changed_folder(const std::vector<std::string>& names, Shard shard) const {
  if (folder_ == 0 || names.empty() || has_read_folder()) return;
  const std::string present =
      pattern_.is_of_objects() ? pattern_.path_of("") : (real_path(pattern_.path_of("")) / "").string();
  std::set<std::string> parents;
  for (const std::string& name : names) {
    std::string path = present + name;
    for (std::size_t slash = 0; (slash = path.rfind('/')) != std::string::npos; path.resize(slash)) {
      if (!parents.insert(path.substr(0, slash + 1)).second) break;
    }
  }
  const auto former = std::ranges::find_if(parents, [this](const auto& path) { return is_former_folder(path); });
  if (former == parents.end()) return;
  const std::string change =
      setup_.subject() + ": in the last run, the pattern began at the folder '" + *former + "'. ";
  if (shard.count > 1) {
    throw UnreadableFile(change + "Now its files could belong to other shards, which would read them again. " +
                         "Use the old folder or one beside it, or " + kStartAfresh);
  }
  // The files of a total are never forgotten.
  const auto is_outside = [&](const auto& row) { return !(*former + row.first).starts_with(present); };
  if (is_added_up_ || std::ranges::none_of(rows_, is_outside)) return;
  warn_of_input(change + "The source may forget the files outside of its new folder. " +
                "If you widen the pattern again, their records can come twice");
}

}  // namespace penstock::detail
