// Follows objects that were moved, have come back, or are in a former folder.
#include "runtime/sources/folder/object_positions.hpp"

#include <algorithm>
#include <utility>

#include "runtime/files/checksum.hpp"
#include "runtime/sources/folder/folder_paths.hpp"

namespace penstock::detail {
namespace {

// An earlier release has saved only a checksum of the path. A wider pattern recognises those objects without it.
constexpr const char* kUnknownFolder = "s3://(another folder)/";

std::string_view without_bucket(std::string_view path) {
  return path.substr(std::min(path.find('/', kObjectScheme.size()), path.size()));
}

RewrittenObjects::Object summary_of_object(const FilePositions::File& file) {
  return {file.name, file.version.size, file.records, file.opening.all, file.sample, file.version.modified};
}

}  // namespace

void ObjectPositions::follow(SeenFiles& seen) {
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
void ObjectPositions::warn_of_moved_objects(const SeenFiles& seen) const {
  std::unordered_map<std::uint64_t, std::string> gone;
  for (const auto& [name, version] : seen) {
    const File* const known = version ? nullptr : find(name);
    if (known == nullptr || known->records == 0 || known->stage == Stage::kGone) continue;
    gone[known->sample] = name;
    const auto is_copy = [&](const RewrittenObjects::Object& other) {
      const auto listed = seen.find(other.name);
      return listed != seen.end() && listed->second && other.modified >= known->version.modified;
    };
    if (const auto* const copy = rewritten_.twin_of(summary_of_object(*known), is_copy))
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
void ObjectPositions::note_finished(const File& file, MergedFiles::HasLeft has_left) {
  const auto is_original = [&](const RewrittenObjects::Object& other) {
    return has_left(other.name) || (is_outside(other.name) && other.size >= kConvincingBytes);
  };
  if (const auto* const original = rewritten_.twin_of(summary_of_object(file), is_original))
    warn_of_moved_object(file.name, original->name);
  rewritten_.add(summary_of_object(file));
}

void ObjectPositions::warn_of_moved_object(const std::string& name, const std::string& former) const {
  warn_of_input(subject_of(name) + ": it counts as a new object. If it was moved from '" + former +
                "', those records come twice. Move objects only to names that the pattern does not match");
}

// An object with its old time was only missing from a listing, or has been restored in a bucket with versions.
void ObjectPositions::follow_returned_object(const std::string& name, const FileStamp& version) {
  const std::uint64_t number =
      find_absent(key_of_identity(version), [&version](const File& old) { return old.version.inode == version.inode; });
  if (number == 0) return;
  File old = take_absent(number);
  const std::string start = subject_of(name) + ": the object has come back";
  if (old.version != version)
    return warn_of_input(start + " with a new time, and is read again. If it was only moved, its records come twice");
  if (std::exchange(old.stage, Stage::kFinished) != Stage::kOutside)
    warn_of_input(start + ", and its old records are not read again. To read them again, copy it to another name");
  old.name = name;
  put(std::make_unique<Row>(table_, std::move(old)));
}

FormerObjects ObjectPositions::former_objects() const {
  FormerObjects objects;
  if (!is_object_path(folder_.path)) return objects;
  const auto add = [&](const File& file) {
    std::string path = path_from_folder(folder_.path, file.name);
    if (file.records > 0 && !path.starts_with(kUnknownFolder)) objects[file.sample] = std::move(path);
  };
  for (const auto& [number, row] : absent_) {
    if (row->stage == Stage::kOutside) add(*row);
  }
  const bool is_other = has_another_folder();
  for (const auto& [name, row] : rows_) {
    if (is_other && (*row)->stage != Stage::kGone) add(**row);
    if (!is_other) objects.erase((*row)->sample);
  }
  return objects;
}

void ObjectPositions::clear_index() {
  FilePositions::clear_index();
  rewritten_ = {};
}

void ObjectPositions::add_to_index(const File& file) {
  FilePositions::add_to_index(file);
  rewritten_.add(summary_of_object(file));
}

std::uint64_t ObjectPositions::id_of_folder(const std::string& path) const { return Checksum().add(path).all_bits(); }

FilePositions::Folder ObjectPositions::present_folder() const {
  const std::string path = pattern_.path_of("");
  return {.id = id_of_folder(path), .path = path, .from_job = path};
}

std::string ObjectPositions::unknown_folder() const { return kUnknownFolder; }

// A copy of a bucket has the same keys.
bool ObjectPositions::is_same_place_elsewhere(const std::string& former) const {
  return without_bucket(former) == without_bucket(pattern_.path_of(""));
}

}  // namespace penstock::detail
