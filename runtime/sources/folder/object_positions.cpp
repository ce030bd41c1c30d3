// The part of FilePositions that follows objects. They have no links and cannot be renamed, so this needs only a
// listing. The inode in the stamp of an object stands for its whole path and its ETag.
#include <utility>

#include "runtime/sources/folder/file_positions.hpp"

namespace penstock::detail {

void FilePositions::follow_objects(SeenFiles& seen) {
  warn_of_unsaved_files([&seen](const std::string& name) { return seen.contains(name); });
  // An empty folder that the source has never read is probably mistyped. The known objects have not left.
  if (seen.empty() && !has_read_folder()) return;
  // A listing says nothing about the objects that the pattern does not match.
  for (const auto& [name, row] : rows_) {
    if (!seen.contains(name) && (is_outside(name) || pattern_.matches(name))) seen[name] = std::nullopt;
  }
  warn_of_moved_objects(seen);
  follow_departures(seen);
  for (const auto& [name, version] : seen) {
    if (version && !absent_.empty() && !rows_.contains(name)) follow_returned_object(name, *version);
  }
}

// To move an object means to copy and delete it. But a new one may have the same content by right, so it is not skipped.
void FilePositions::warn_of_moved_objects(const SeenFiles& seen) const {
  std::unordered_map<std::uint64_t, std::string> gone;
  for (const auto& [name, version] : seen) {
    const File* const known = version ? nullptr : find(name);
    if (known == nullptr || known->records == 0 || known->stage == Stage::kGone) continue;
    gone[known->sample] = name;
    const auto is_copy = [&](const RewrittenObjects::Object& other) {
      const auto listed = seen.find(other.name);
      return listed != seen.end() && listed->second && other.modified >= known->version.modified;
    };
    if (const auto* const copy = rewritten_.twin_of(known->as_object(), is_copy))
      warn_of_moved_object(copy->name, name);
  }
  if (gone.empty() && absent_.empty()) return;
  for (const auto& [name, version] : seen) {
    const File* const known = version ? find(name) : nullptr;
    if (!version || (known != nullptr && gone.empty())) continue;
    const std::uint64_t sample = checksum_of_etag(*version);
    const auto same = gone.find(sample);
    const File* old = same != gone.end() ? find(same->second) : nullptr;
    // The original may have left before the copy appears. follow_returned_object() covers a copy with the same name.
    const auto is_original = [&, &copy = name](const File& file) {
      return file.stage == Stage::kAbsent && file.sample == sample && file.name != copy;
    };
    if (const std::uint64_t number = old == nullptr && known == nullptr ? find_absent(sample, is_original) : 0)
      old = &*absent_.at(number);
    // A known object may be a copy that was read before its original has left. warn_if_restored() covers a new one if
    // the original has a digest.
    if (old == nullptr) continue;
    const bool is_copy = known != nullptr ? version->modified >= old->version.modified && old->stage != Stage::kLost
                                          : !is_added_up_ || old->digest == 0;
    if (is_copy) warn_of_moved_object(name, old->name);
  }
}

// Nothing says whether an object in a former folder is still there, so it counts as a possible original.
void FilePositions::note_finished_object(const File& file, MergedFiles::HasLeft has_left) {
  const auto is_original = [&](const RewrittenObjects::Object& other) {
    return has_left(other.name) || (is_outside(other.name) && other.size >= kConvincingBytes);
  };
  if (const auto* const original = rewritten_.twin_of(file.as_object(), is_original))
    warn_of_moved_object(file.name, original->name);
  rewritten_.add(file.as_object());
}

void FilePositions::warn_of_moved_object(const std::string& name, const std::string& former) const {
  warn_of_input(subject_of(name) + ": it counts as a new object. If it was moved from '" + former +
                "', those records come twice. Move objects only to names that the pattern does not match");
}

}  // namespace penstock::detail
