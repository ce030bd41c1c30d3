#include "runtime/sources/name_finder.hpp"

#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>

#include <algorithm>
#include <string_view>
#include <system_error>
#include <utility>

#include "penstock/log.hpp"

namespace penstock::detail {
namespace {

namespace fs = std::filesystem;

std::uint64_t to_nanoseconds(const statx_timestamp& time) {
  return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000 + time.tv_nsec;
}

std::uint64_t time_of_change(const fs::path& folder) {
  struct statx status {};
  return ::statx(AT_FDCWD, folder.c_str(), 0, STATX_CTIME, &status) == 0 ? to_nanoseconds(status.stx_ctime) : 0;
}

bool is_below(const fs::path& path, const fs::path& folder) {
  return std::mismatch(folder.begin(), folder.end(), path.begin(), path.end()).first == folder.end();
}

}  // namespace

NameFinder::NameFinder(fs::path pattern, Disposal disposal)
    : pattern_(std::move(pattern)), emitted_(pattern_, std::move(disposal)) {}

void NameFinder::look() {
  last_ = nullptr;
  const auto changes = watch_.take();
  choose_root();
  for (const auto& change : changes) apply(change);
  for (const auto& path : std::vector(polled_.begin(), polled_.end())) poll(path);
}

// The stamp is taken here, so a file that is replaced while it waits is emitted once.
std::optional<std::string> NameFinder::next() {
  while (!found_.empty()) {
    const fs::path folder = found_.begin()->first;
    auto& names = found_.begin()->second;
    const std::string name = std::move(names.extract(names.begin()).value());
    if (names.empty()) found_.erase(found_.begin());
    if (const auto stamp = FileStamp::of(folder / name)) {
      std::string path = folder / name;
      auto& emitted = folders_.at(folder).emitted[name] = emitted_.take_restored(path, *stamp);
      if (emitted) continue;
      emitted = emitted_.add(path, *stamp);
      last_ = emitted.get();
      return path;
    }
  }
  if (!std::exchange(has_dropped_restored_, true)) emitted_.drop_restored();
  return std::nullopt;
}

// A pattern that names a folder stands for all files in it. That stays so while the folder is missing.
void NameFinder::choose_root() {
  std::error_code missing;
  const auto status = fs::status(pattern_, missing);
  if (missing && !parts_.empty()) return;
  fs::path root = pattern_;
  std::vector<std::string> parts{"*"};
  if (!fs::is_directory(status)) {
    parts.clear();
    do {
      parts.insert(parts.begin(), root.filename());
      root = root.has_parent_path() ? root.parent_path() : ".";
    } while (root.native().find_first_of("*?") != std::string::npos);
  }
  if (root == root_) return;
  for (const auto& [path, folder] : folders_) watch_.forget_folder(path);
  root_ = root;
  parts_ = std::move(parts);
  folders_.clear();
  folders_[root].may_be_swapped = true;
  polled_ = {root};
  found_.clear();
}

void NameFinder::apply(const FolderChange& change) {
  const auto distrust = [this](const fs::path& path, Folder& folder) {
    folder.watch = ChangeWatch::kNoWatch;
    folder.polls_left = 0;
    polled_.insert(path);
  };
  if (change.kind == FolderChange::Kind::kOverflow) {
    for (auto& [path, folder] : folders_) distrust(path, folder);
    return;
  }
  const auto known = folders_.find(change.folder);
  if (known == folders_.end()) return;
  auto& [path, folder] = *known;
  if (change.kind == FolderChange::Kind::kUnwatched) return distrust(path, folder);
  if (!matches(folder, change.name)) return;
  if (has_files(folder)) {
    note_file(path, folder, change.name, change.kind == FolderChange::Kind::kRemoved);
  } else {
    note_subfolder(path / change.name, folder.level + 1);
  }
}

// Watches the folder before it reads it, so that no file is missed.
void NameFinder::poll(const fs::path& path) {
  const auto known = folders_.find(path);
  if (known == folders_.end()) return;
  Folder& folder = known->second;
  if (const int watch = watch_.note_folder(path); std::exchange(folder.watch, watch) != watch) folder.polls_left = 0;
  const bool trusted = folder.reports_all && folder.watch != ChangeWatch::kNoWatch;
  if (folder.polls_left == 0 || (!trusted && (--folder.polls_left == 0 || time_of_change(path) != folder.changed))) {
    scan(path, folder);
  }
  const bool needs_poll = !folder.reports_all || folder.watch == ChangeWatch::kNoWatch || folder.polls_left == 0;
  if (!needs_poll && !folder.may_be_swapped) polled_.erase(path);
}

// Collects the names that match. Returns false if the folder could not be read to its end.
bool NameFinder::read(const fs::path& path, Folder& folder, std::set<std::string>& names) {
  folder.reports_all = reports_all_changes(path);
  folder.changed = time_of_change(path);
  std::size_t entries = 0;
  std::error_code error;
  for (fs::directory_iterator it(path, error), end; !error && it != end; it.increment(error), ++entries) {
    if (std::string name = it->path().filename(); matches(folder, name)) names.insert(std::move(name));
  }
  folder.polls_left = error ? 0 : 1 + entries / kEntriesPerPoll;
  const bool failed = error && error != std::errc::no_such_file_or_directory && error != std::errc::not_a_directory;
  if (!std::exchange(folder.complained, failed) && failed) {
    log(LogLevel::kWarning, "stream",
        "filenames(): cannot read the folder '" + path.string() + "': " + error.message() + "; trying again");
  }
  return !error;
}

void NameFinder::scan(const fs::path& path, Folder& folder) {
  std::set<std::string> names;
  const bool whole = read(path, folder, names);
  if (has_files(folder)) {
    if (whole) std::erase_if(folder.emitted, [&](const auto& file) { return !names.contains(file.first); });
    for (const auto& name : names) note_file(path, folder, name, false);
    return;
  }
  // The folders that are known may have been deleted.
  for (auto below = folders_.upper_bound(path); below != folders_.end() && is_below(below->first, path); ++below) {
    if (whole && below->second.level == folder.level + 1) names.insert(below->first.filename());
  }
  for (const auto& name : names) note_subfolder(path / name, folder.level + 1);
}

// A change only says which name to look at, because the file may have changed again since.
void NameFinder::note_file(const fs::path& path, Folder& folder, const std::string& name, bool has_left) {
  if (const auto emitted = folder.emitted.find(name); emitted != folder.emitted.end()) {
    if (const auto now = FileStamp::of(path / name)) {
      const FileStamp& then = (*emitted->second)->stamp;
      const bool other = !now->is_same_file(then);
      const bool changed = now->changed != then.changed;
      // Some network file systems invent new inode numbers for files that have not changed.
      const bool is_new = (other && (changed || folder.reports_all)) || (has_left && changed);
      if (!is_new || now->changed == 0) return;
    }
    folder.emitted.erase(emitted);
  }
  // If the pattern has just become a folder, the next look() finds the files in it.
  std::error_code ignored;
  if (name != pattern_.filename() || root_ == pattern_ || !fs::is_directory(pattern_, ignored))
    found_[path].insert(name);
}

void NameFinder::note_subfolder(const fs::path& path, std::size_t level) {
  std::error_code error;
  const auto type = fs::symlink_status(path, error).type();
  if (type == fs::file_type::none) return;  // it cannot be examined at the moment
  if (type != fs::file_type::directory && type != fs::file_type::symlink) return forget(path);
  Folder& folder = folders_[path];
  folder.level = level;
  folder.may_be_swapped = type == fs::file_type::symlink;
  polled_.insert(path);
  poll(path);
}

// Forgets a folder and all folders in it.
void NameFinder::forget(const fs::path& path) {
  auto below = folders_.find(path);
  while (below != folders_.end() && is_below(below->first, path)) {
    watch_.forget_folder(below->first);
    polled_.erase(below->first);
    found_.erase(below->first);
    below = folders_.erase(below);
  }
}

bool NameFinder::matches(const Folder& folder, const std::string& name) const {
  return ::fnmatch(parts_[folder.level].c_str(), name.c_str(), FNM_PERIOD) == 0;
}

}  // namespace penstock::detail
