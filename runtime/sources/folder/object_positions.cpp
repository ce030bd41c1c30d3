// The part of FilePositions that follows objects. They have no links and cannot be renamed, so this needs only a
// listing. The inode in the stamp of an object stands for its whole path and its ETag.
#include <utility>

#include "runtime/sources/folder/file_positions.hpp"

namespace penstock::detail {

void FilePositions::follow_objects(SeenFiles& seen) {
  warn_of_unsaved_files([&seen](const std::string& name) { return seen.contains(name); });
  // An empty folder that the source has never read is probably mistyped. The known objects have not left.
  if (seen.empty() && !has_read_folder()) return;
  folder_ = id_of_folder(pattern_.path_of(""));
  follow_changed_pattern(seen);
  // A listing says nothing about the objects that the pattern does not match.
  for (const auto& [name, row] : rows_) {
    if (!seen.contains(name) && pattern_.matches(name)) seen[name] = std::nullopt;
  }
  warn_of_moved_objects(seen);
  follow_departures(seen);
  for (const auto& [name, version] : seen) {
    if (version && !absent_.empty()) follow_returned_object(name, *version);
  }
}

// Names are relative to the folder of the pattern, so they change if "in/2026/*" becomes "in/*/*".
void FilePositions::follow_changed_pattern(const SeenFiles& seen) {
  Rows renamed;
  for (const auto& [name, version] : seen) {
    const auto old = names_.find(version->inode);
    const File* const known = old != names_.end() && old->second != name ? find(old->second) : nullptr;
    if (known != nullptr && known->version.inode == version->inode)
      renamed[name] = std::move(rows_.extract(old->second).mapped());
  }
  for (auto& [name, row] : renamed) {
    row->change().name = name;
    put(std::move(row));
  }
}

// To move an object means to copy and delete it. But a new one may have the same content by right, so it is not skipped.
void FilePositions::warn_of_moved_objects(const SeenFiles& seen) const {
  std::unordered_map<std::uint64_t, std::string> gone;
  for (const auto& [name, version] : seen) {
    const File* const known = version ? nullptr : find(name);
    // warn_if_restored() covers a file with a digest.
    if (known != nullptr && known->records > 0 && known->digest == 0) gone[known->sample] = name;
  }
  if (gone.empty()) return;
  for (const auto& [name, version] : seen) {
    const auto same = version ? gone.find(checksum_of_etag(*version)) : gone.end();
    if (same == gone.end() || rows_.contains(name)) continue;
    warn_of_input(subject_of(name) + ": it is read as a new object. If it was moved from '" + same->second +
                  "', those records come twice. Move objects only to names that the pattern does not match");
  }
}

// An object with its old time was only missing from a listing, or has been restored in a bucket with versions.
void FilePositions::follow_returned_object(const std::string& name, const FileStamp& version) {
  auto old = absent_.extract(name);
  if (!old || old.mapped().version.inode != version.inode) return;
  const std::string start = subject_of(name) + ": the object has come back";
  if (old.mapped().version != version)
    return warn_of_input(start + " with a new time, and is read again. If it was only moved, its records come twice");
  warn_of_input(start + ", and its old records are not read again. To read them again, copy it to another name");
  put(std::make_unique<Row>(table_, std::move(old.mapped())));
}

}  // namespace penstock::detail
