// The part of FilePositions that follows a pattern to another fixed folder, as from "in/2026/*" to "in/2027/*" or to
// "in/*/*". Names are relative to that folder, so the known files then get other names, such as "../2026/a.csv". They
// keep their names if the job or its folder has only moved.
#include <algorithm>
#include <utility>

#include "runtime/files/checksum.hpp"
#include "runtime/files/object_store.hpp"
#include "runtime/sources/folder/file_positions.hpp"
#include "runtime/state/afresh.hpp"

namespace penstock::detail {
namespace {

constexpr std::string_view kFolderAbove = "../";
// An earlier release has saved only a checksum of the path. A wider pattern recognises those objects without it.
constexpr const char* kUnknownFolder = "s3://(another folder)/";
// This many files suffice to tell whether a folder is a copy.
constexpr std::size_t kMostComparedWithFormer = 64;

// In these functions, the path of a folder is absolute, and ends with a slash.
void go_to_folder_above(std::string& folder) {
  if (folder.size() > 1) folder.resize(folder.rfind('/', folder.size() - 2) + 1);
}

std::string path_from_folder(std::string folder, std::string_view name) {
  for (; name.starts_with(kFolderAbove); name.remove_prefix(kFolderAbove.size())) go_to_folder_above(folder);
  return folder.append(name);
}

std::string name_from_folder(std::string folder, const std::string& path) {
  std::string name;
  for (; !path.starts_with(folder) && folder.size() > 1; go_to_folder_above(folder)) name += kFolderAbove;
  return path.starts_with(folder) ? name + path.substr(folder.size()) : path;
}

std::string real_folder(const std::filesystem::path& path) { return (real_path(path) / "").string(); }

std::string_view without_bucket(std::string_view path) {
  return path.substr(std::min(path.find('/', kObjectScheme.size()), path.size()));
}

std::string without_digits(std::string path) {
  std::erase_if(path, [](char each) { return each >= '0' && each <= '9'; });
  return path;
}

}  // namespace

bool FilePositions::is_outside(std::string_view name) { return name.starts_with(kFolderAbove); }

std::uint64_t FilePositions::id_of_folder(const std::string& path) const {
  return pattern_.is_of_objects() ? Checksum().add(path).all_bits() : stamp_of_target(path).inode;
}

FilePositions::Folder FilePositions::present_folder() const {
  const std::string spelled = pattern_.path_of("");
  if (pattern_.is_of_objects()) return {.id = id_of_folder(spelled), .path = spelled, .from_job = spelled};
  const FileStamp stamp = stamp_of_target(spelled);
  const std::string path = real_folder(spelled);
  return {.id = stamp.inode,
          .born = stamp.born,
          .path = path,
          .from_job = job_folder_.empty() ? path : name_from_folder(job_folder_, path)};
}

// A state on a server has no folder, so the working folder stands for that of the job.
void FilePositions::note_state_file(const std::filesystem::path& path) {
  job_folder_ = real_folder(path.parent_path());
  has_state_on_server_ = path.empty();
}

// Returns where the folder of the last run is now, which depends on whether it has moved with the job.
std::string FilePositions::former_path() const {
  if (folder_.path.empty() || is_object_path(folder_.path) || job_folder_.empty()) return folder_.path;
  const std::string moved = path_from_folder(job_folder_, folder_.from_job);
  std::error_code missing;
  return std::filesystem::is_directory(moved, missing) ? moved : folder_.path;
}

FormerObjects FilePositions::former_objects() const {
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

// A new folder may get the inode of a deleted one, so a local folder must also contain a known file.
bool FilePositions::is_former_folder(const std::string& path) const {
  const auto is_there = [&path](const auto& row) {
    const FileStamp& known = (*row.second)->version;
    const std::optional<FileStamp> now = FileStamp::of_regular(path + row.first);
    return now && now->inode == known.inode && now->modified == known.modified;
  };
  return id_of_folder(path) == folder_.id && (pattern_.is_of_objects() || std::ranges::any_of(rows_, is_there));
}

// Looks for the former folder by its id, on the way to the listed files. Returns an empty text if it is not there.
std::string FilePositions::find_former_folder(const std::string& present, const std::vector<std::string>& names) const {
  std::set<std::string> parents;
  for (const std::string& name : names) {
    std::string path = present + name;
    for (std::size_t slash = 0; (slash = path.rfind('/')) != std::string::npos; path.resize(slash)) {
      if (!parents.insert(path.substr(0, slash + 1)).second) break;
    }
  }
  // Earlier releases did not save the path. The folder of yesterday is probably beside that of today.
  if (folder_.path.empty() && !pattern_.is_of_objects()) {
    std::error_code error;
    for (std::filesystem::directory_iterator it(path_from_folder(present, kFolderAbove), error), end;
         !error && it != end; it.increment(error))
      parents.insert(real_folder(it->path()));
  }
  const auto former = std::ranges::find_if(parents, [this](const auto& path) { return is_former_folder(path); });
  return former != parents.end() ? *former : "";
}

// How the files of the present folder compare with the known files of the same names.
struct FilePositions::Likeness {
  bool has_same_files() const { return 2 * equal > compared; }
  bool keeps_times() const { return 2 * with_old_time > equal; }

  std::size_t compared = 0;
  std::size_t equal = 0;
  std::size_t with_old_time = 0;
  std::uint64_t bytes = 0;  // of the equal files
  bool is_unfinished = false;
};

FilePositions::Likeness FilePositions::likeness_of(const SeenFiles& seen) const {
  Likeness likeness;
  for (const auto& [name, version] : seen) {
    const File* const known = version ? find(name) : nullptr;
    if (known == nullptr || known->records == 0) continue;
    if (likeness.compared == kMostComparedWithFormer) break;
    ++likeness.compared;
    const auto file = pattern_.is_of_objects() ? nullptr : FollowedFile::open(pattern_.path_of(name), true);
    if (file ? !known->is_start_of(*file) : known->sample != checksum_of_etag(*version)) continue;
    ++likeness.equal;
    likeness.bytes += known->version.size;
    likeness.is_unfinished = likeness.is_unfinished || known->is_begun();
    if (file && (known->version == *version || known->has_given_its_time_to(*version))) ++likeness.with_old_time;
  }
  return likeness;
}

// Another folder has the place of the last one, as a volume that is mounted again for each day. It may as well be a copy
// with corrections, so its files keep their names. A total refuses a changed file, but would skip an equal one silently.
void FilePositions::warn_of_replaced_folder(const SeenFiles& seen) const {
  const Likeness likeness = likeness_of(seen);
  if (likeness.equal == 0 || likeness.keeps_times() || likeness.is_unfinished) return;
  warn_of_input(setup_.subject() +
                ": another folder has the place of the last one, and has files with known names and content. They are "
                "not read again. If their records are new, give the folder of each run its own path");
}

// Returns whether the present folder counts as a copy of the former one. Two days may have the same records, so equal
// files are no proof, and a warning says how the source has decided. `remains` says that the former folder still has
// its files.
bool FilePositions::is_copy_of(const std::string& former, bool remains, const SeenFiles& seen) const {
  const Likeness likeness = likeness_of(seen);
  const std::uint64_t bytes = likeness.bytes;
  if (!likeness.has_same_files()) return false;
  const bool keeps_times = likeness.keeps_times();
  // A folder with another number is probably that of another day. Even its times may be equal, as those of an archive.
  const bool is_next_day = without_digits(former) == without_digits(present_folder().path);
  if (keeps_times && !remains && !is_next_day) return true;
  // Short files are often equal by chance.
  if (!keeps_times && bytes < kConvincingBytes && is_next_day) return false;
  const bool has_other_bucket =
      pattern_.is_of_objects() && without_bucket(former) == without_bucket(pattern_.path_of(""));
  const bool is_copy = keeps_times || !remains || likeness.is_unfinished || has_other_bucket;
  const std::string start =
      setup_.subject() + ": the folder has the same files as '" + former + "' had in the last run";
  if (is_copy) {
    warn_of_input(start + ". It counts as a copy, so these files are not read again. If their records are new, " +
                  "copy them to other names");
  } else if (bytes >= kConvincingBytes) {
    warn_of_input(start + ". They are read as new files. If they are copies, their records come twice. Then " +
                  kStartAfresh);
  }
  return is_copy;
}

void FilePositions::follow_folder(const std::vector<std::string>& names, const SeenFiles& seen, Shard shard,
                                  bool has_former_objects) {
  // A folder without files may be mistyped or not mounted, so the decision waits.
  if (names.empty()) return;
  const Folder present = present_folder();
  const bool is_same = present.id == folder_.id && (present.path == folder_.path || folder_.path.empty() ||
                                                    (present.born != 0 && present.born == folder_.born));
  std::string former = is_same || folder_.id == 0 ? present.path : find_former_folder(present.path, names);
  const bool is_found = !former.empty();
  if (!is_found && present.path != folder_.path && present.from_job != folder_.from_job) {
    former = folder_.path.empty() && pattern_.is_of_objects() ? kUnknownFolder : former_path();
  }
  const bool is_new_folder = !is_found || (present.born != 0 && folder_.born != 0 && present.born != folder_.born);
  const bool has_old_place = former.empty() || former == present.path;
  // A folder that has moved together with its state file belongs to a copy of the job.
  const bool is_copied_job = present.path != folder_.path && !has_state_on_server_;
  if (is_new_folder && has_old_place && is_added_up_ && !is_copied_job && !folder_.path.empty())
    warn_of_replaced_folder(seen);
  // Files and objects cannot be compared, so their names stay the same.
  if (!former.empty() && former != present.path && is_object_path(former) == pattern_.is_of_objects()) {
    const bool is_nested = is_found && (former.starts_with(present.path) || present.path.starts_with(former));
    const auto is_there = [&former](const auto& row) { return FileStamp::of_regular(former + row.first).has_value(); };
    const bool remains = pattern_.is_of_objects() ? has_former_objects : std::ranges::any_of(rows_, is_there);
    if (is_nested || !is_copy_of(former, remains, seen)) {
      check_shard(former, present.path, is_nested, shard);
      rename_files(former, present.path);
    }
  }
  folder_ = present;
}

// The name of a file decides its shard, so a known file must not get another name within the folder.
void FilePositions::check_shard(const std::string& former, const std::string& present, bool is_nested,
                                Shard shard) const {
  const auto changes_shard = [&](const File& file) {
    const std::string name = name_from_folder(present, path_from_folder(former, file.name));
    return !is_outside(name) && pattern_.matches(name) && !is_in_shard(name, shard);
  };
  if (shard.count <= 1) return;
  if (is_nested || std::ranges::any_of(rows_, [&](const auto& row) { return changes_shard(**row.second); }) ||
      std::ranges::any_of(absent_, [&](const auto& row) { return changes_shard(*row.second); })) {
    throw UnreadableFile(setup_.subject() + ": in the last run, the pattern began at the folder '" + former +
                         "'. Now known files could belong to other shards, which would read them again. " +
                         "Use the old folder or one beside it, or " + kStartAfresh);
  }
}

// Makes all names relative to the present folder. A file that is outside of both folders mostly keeps its name, so the
// next snapshot need not write it.
void FilePositions::rename_files(const std::string& former, const std::string& present) {
  const auto renamed = [&](const std::string& name) {
    return name_from_folder(present, path_from_folder(former, name));
  };
  std::vector<File> files;
  for (auto next = absent_.begin(); next != absent_.end();) {
    const auto& [number, row] = *next++;
    if (renamed(row->name) != row->name) files.push_back(take_absent(number));
  }
  const auto absent = std::ssize(files);
  Rows kept;
  for (auto& [name, row] : std::exchange(rows_, {})) {
    if (renamed(name) == name) {
      kept[name] = std::move(row);
    } else {
      files.push_back(row->take());
    }
  }
  std::sort(files.begin() + absent, files.end(),
            [](const File& a, const File& b) { return a.version.modified < b.version.modified; });
  second_names_.clear();
  gone_names_.clear();
  for (auto& [name, row] : kept) put(std::move(row));
  for (File& file : files) {
    file.name = renamed(file.name);
    if (file.stage == Stage::kOutside && !is_outside(file.name)) file.stage = Stage::kFinished;
    if (file.stage == Stage::kFinished && is_outside(file.name)) file.stage = Stage::kOutside;
    if (file.is_absent()) {
      note_absence(file, file.stage);
    } else {
      put(std::make_unique<Row>(table_, std::move(file)));
    }
  }
  index_finished_files();
}

}  // namespace penstock::detail
