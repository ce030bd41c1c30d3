// The part of FilePositions that remembers the files that are absent or outside, and recognises them if they come back.
#include <algorithm>
#include <array>
#include <iterator>
#include <tuple>
#include <utility>

#include "penstock/log.hpp"
#include "runtime/files/checksum.hpp"
#include "runtime/sources/folder/file_positions.hpp"

namespace penstock::detail {
namespace {

// Of the absent files that have the same key, only this many are compared.
constexpr std::size_t kMostEqualKeys = 16;

std::string_view without_compression(std::string_view name) {
  return name.ends_with(".gz") || name.ends_with(".zst") ? name.substr(0, name.rfind('.')) : name;
}

std::uint64_t key_of_identity(const FileStamp& file) { return Checksum().add(file.inode).add(file.born).all_bits(); }

std::uint64_t key_of_name(std::string_view name, const FileStamp& file) {
  return Checksum().add(without_compression(name)).add(static_cast<std::uint64_t>(file.modified)).all_bits();
}

std::array<std::uint64_t, 3> keys_of_absent(const FilePositions::File& file) {
  return {key_of_identity(file.version), key_of_name(file.name, file.version), file.sample};
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): try_emplace() moves the file into its row
void FilePositions::add_absent(File file) {
  ++departures_;
  for (const std::uint64_t key : keys_of_absent(file)) absent_keys_.emplace(key, departures_);
  absent_.try_emplace(absent_.end(), departures_, table_, std::move(file));
}

FilePositions::File FilePositions::take_absent(std::uint64_t number) {
  File file = absent_.at(number).take();
  absent_.erase(number);
  for (const std::uint64_t key : keys_of_absent(file)) absent_keys_.erase({key, number});
  return file;
}

std::uint64_t FilePositions::find_absent(std::uint64_t key, absl::FunctionRef<bool(const File&)> is_it) const {
  auto each = std::make_reverse_iterator(absent_keys_.upper_bound({key, departures_}));
  for (std::size_t tried = 0; each != absent_keys_.rend() && each->first == key && tried < kMostEqualKeys;
       ++each, ++tried) {
    if (is_it(*absent_.at(each->second))) return each->second;
  }
  return 0;
}

void FilePositions::forget_all() {
  rows_.clear();
  absent_.clear();
  absent_keys_.clear();
  merged_.clear();
  rewritten_ = {};
}

void FilePositions::index_finished_files() {
  std::vector<const File*> files;
  for (const auto& [number, row] : absent_) files.push_back(&*row);
  for (const auto& [name, row] : rows_) {
    if ((*row)->is_finished()) files.push_back(&**row);
  }
  std::ranges::sort(files, [](const File* a, const File* b) {
    return std::tie(a->version.modified, a->name) < std::tie(b->version.modified, b->name);
  });
  merged_.clear();
  rewritten_ = {};
  for (const File* const file : files) {
    merged_.add(file->summary());
    if (pattern_.is_of_objects()) rewritten_.add(file->as_object());
  }
}

// A file without records cannot repeat any.
void FilePositions::note_absence(File file, Stage stage) {
  if (file.records == 0) return;
  file.stage = stage;
  add_absent(std::move(file));
  while (!is_added_up_ && absent_.size() > kMostAbsent) note_forgotten(take_absent(absent_.begin()->first));
}

void FilePositions::note_forgotten(const File& file) {
  newest_forgotten_ = std::max<std::uint64_t>(newest_forgotten_, std::max<std::int64_t>(file.version.modified, 1));
}

// Warns once of a new file that is so old that it may be one that absent_ has evicted. The eviction itself needs no
// warning, because most files never come back.
void FilePositions::warn_if_maybe_forgotten(const File& file) {
  if (newest_forgotten_ == 0 || std::cmp_greater(file.version.modified, newest_forgotten_) ||
      std::exchange(has_warned_of_age_, true))
    return;
  log(LogLevel::kWarning, "stream",
      subject_of(file.name) + ": this old file is read as a new one. The source remembers only the last " +
          std::to_string(kMostAbsent) +
          " files that have left the folder. If it was here before those, its records come twice");
}

// Recognises a finished file that has come back to the folder. A file that was on another file system has a new inode,
// but its old time. So has a file that was compressed meanwhile.
void FilePositions::follow_return(const std::string& name, const FileStamp& version) {
  const auto is_same = [&](const File& old) { return old.version.inode == version.inode && was_renamed_to(old, name); };
  const auto is_copy = [&](const File& old) {
    if (old.version.modified != version.modified) return false;
    if (old.name != name) return old.name == without_compression(name) || without_compression(old.name) == name;
    const auto file = FollowedFile::open(pattern_.path_of(name), true);
    return file && old.is_start_of(*file);
  };
  const std::uint64_t same = find_absent(key_of_identity(version), is_same);
  const bool is_newly_written = std::cmp_equal(version.changed, version.modified);
  const std::uint64_t number = same != 0 || is_newly_written ? same : find_absent(key_of_name(name, version), is_copy);
  if (number == 0) return;
  auto row = std::make_unique<Row>(table_, take_absent(number));
  File& file = row->change();
  // A file of a former folder has only got another name, unless it has two.
  if (std::exchange(file.stage, Stage::kFinished) != Stage::kOutside || version.has_hard_links) {
    warn_of_input(subject_of(name) + ": the file has come back, and its " + std::to_string(file.records) +
                  " old records are not read again. To read them again, copy it to another name");
  }
  if (same == 0 && file.name != name) return static_cast<void>(follow_compression(row));
  file.name = name;
  put(std::move(row));
}

// An object with its old time was only missing from a listing, or has been restored in a bucket with versions.
void FilePositions::follow_returned_object(const std::string& name, const FileStamp& version) {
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

// Warns if a new local file may be a copy of an absent one. Short files are often equal by chance, so they must also
// have the same name or the same time.
void FilePositions::warn_if_copied_back(const File& file) const {
  const std::uint64_t number = find_absent(file.sample, [&file](const File& old) {
    if (old.sample != file.sample || old.version.size != file.version.size) return false;
    if (old.has_given_its_time_to(file.version)) return true;
    return old.stage == Stage::kAbsent && (old.name == file.name || file.version.size >= kConvincingBytes);
  });
  if (number == 0) return;
  warn_of_input(subject_of(file.name) + ": the file is read as a new one, but has the same content as the earlier '" +
                absent_.at(number)->name + "'. If it is a copy of that file, its records come twice");
}

}  // namespace penstock::detail
