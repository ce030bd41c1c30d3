// Walks the folders in which the files of a pattern may be, and reports their entries and changes. It reads a folder
// again only if the kernel's reports do not cover it, or may have been lost.
#include "runtime/files/file_lister.hpp"

#include <dirent.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <utility>

namespace penstock::detail {
namespace {

std::uint64_t time_of_change(const std::string& folder) { return FileStamp::of(folder).value_or(FileStamp()).changed; }

struct CloseFolder {
  void operator()(DIR* folder) const { ::closedir(folder); }
};

// Returns the next entry. Returns null at the end of the folder, or after it has set `error`.
const dirent* next_entry(DIR* folder, std::error_code& error) {
  errno = 0;
  const dirent* const entry = ::readdir(folder);  // NOLINT(concurrency-mt-unsafe): no other thread has this stream
  if (entry == nullptr && errno != 0) error = {errno, std::generic_category()};
  return entry;
}

// Most file systems tell the type of an entry in the listing, so only links need further system calls.
FilePattern::Entry type_of_entry(const std::string& folder, const dirent& entry) {
  using Entry = FilePattern::Entry;
  if (entry.d_type != DT_LNK && entry.d_type != DT_UNKNOWN)
    return entry.d_type == DT_DIR ? Entry::kFolder : Entry::kFile;
  const std::filesystem::path path = std::filesystem::path(folder) / entry.d_name;
  std::error_code ignored;
  if (!std::filesystem::is_directory(path, ignored)) return Entry::kFile;
  return std::filesystem::is_symlink(path, ignored) ? Entry::kLinkToFolder : Entry::kFolder;
}

}  // namespace

// The pattern of filenames() also matches folders. So it ignores the type of an entry: a name that matches the last
// part of the pattern counts as a file, and one that matches an earlier part as a folder.
FileLister::Listing FileLister::read(const FilePattern& pattern, const std::string& folder,
                                     FilePattern::States states) {
  using Entry = FilePattern::Entry;
  Listing listing{folder, states};
  const std::string path = pattern.path_of(folder);
  // std::filesystem::directory_iterator is slower, because it builds and parses a path for each entry.
  const std::unique_ptr<DIR, CloseFolder> stream(::opendir(path.c_str()));
  if (!stream) listing.error = {errno, std::generic_category()};
  while (const dirent* const found = stream ? next_entry(stream.get(), listing.error) : nullptr) {
    std::string name = found->d_name;
    if (name == "." || name == "..") continue;
    const Entry entry = pattern.is_of_names() ? Entry::kFile : type_of_entry(path, *found);
    const FilePattern::States next = pattern.step(states, name, entry);
    if (entry == Entry::kFile && pattern.has_matched(next)) {
      listing.files.insert(std::move(name));
    } else if ((entry != Entry::kFile || pattern.is_of_names()) && pattern.may_go_on(next)) {
      listing.folders.insert(std::move(name));
    } else {
      (entry == Entry::kFile ? listing.other_files : listing.other_folders).push_back(std::move(name));
    }
  }
  return listing;
}

FileLister::FileLister(const FilePattern& pattern, ChangeWatch* watch, Listener& listener, bool with_writes)
    : pattern_(pattern), watch_(watch), listener_(listener), with_writes_(with_writes) {
  reset();
}

void FileLister::reset() {
  forget("");
  folders_[""].states = pattern_.start();
  polled_.insert("");
}

bool FileLister::apply(const FolderChange& change) {
  // The kernel has dropped reports, so any folder may have changed.
  if (change.kind == FolderChange::Kind::kOverflow) {
    for (auto& [name, folder] : folders_) distrust(name, folder);
    return true;
  }
  const auto known = folders_.find(pattern_.name_of(change.folder));
  if (known == folders_.end()) return false;
  auto& [name, folder] = *known;
  if (change.kind == FolderChange::Kind::kUnwatched) {
    distrust(name, folder);
    return true;
  }
  const FilePattern::States next = pattern_.step(
      folder.states, change.name, change.is_folder ? FilePattern::Entry::kFolder : FilePattern::Entry::kFile);
  // A subfolder in which files may match has come or gone. The next poll() examines it.
  if (pattern_.may_go_on(next) && (change.is_folder || pattern_.is_of_names())) {
    folder.reported.insert(change.name);
    polled_.insert(name);
    return true;
  }
  if (pattern_.has_matched(next) && (!change.is_folder || pattern_.is_of_names()))
    listener_.note_change(name, change.name, change.kind);
  return false;
}

// Makes the next poll() watch and read the folder again, because changes may have been missed.
void FileLister::distrust(const std::string& name, Folder& folder) {
  folder.watch = ChangeWatch::kNoWatch;
  folder.polls_left = 0;
  polled_.insert(name);
}

void FileLister::poll() {
  for (const std::string& name : std::vector(polled_.begin(), polled_.end())) {
    // An earlier visit of this loop may have forgotten the folder. `false` reads only the folders that may have
    // changed.
    if (folders_.contains(name)) visit(name, false);
  }
}

// Reads the folder if it may have changed or `reads_all` is set, and then visits its reported subfolders. It watches
// the folder before it reads it, so that no file is missed. A folder is *trusted* if the kernel reports all its
// changes, and then usually needs no more polls.
void FileLister::visit(const std::string& name, bool reads_all) {
  Folder& folder = folders_.at(name);
  const std::string path = pattern_.path_of(name);
  const int watch = watch_ != nullptr ? watch_->note_folder(path, with_writes_) : ChangeWatch::kNoWatch;
  // A new watch knows nothing of earlier changes, so the folder must be read.
  if (std::exchange(folder.watch, watch) != watch || reads_all) folder.polls_left = 0;
  const auto is_trusted = [&folder] { return folder.is_local && folder.watch != ChangeWatch::kNoWatch; };
  // Read the folder if that is due. An untrusted folder also counts down to its next regular reading, and is read
  // earlier if its time of change differs.
  if (folder.polls_left == 0 || (!is_trusted() && (--folder.polls_left == 0 || time_of_change(path) != folder.changed)))
    scan(name, folder);
  for (const std::string& entry : std::exchange(folder.reported, {})) {
    if (update_subfolder(name, entry)) visit(name + entry + '/', reads_all);
  }
  if (is_trusted() && folder.polls_left > 0 && !folder.may_be_swapped) polled_.erase(name);
}

// Reads one folder, passes its listing to the listener, and marks its subfolders for a visit.
void FileLister::scan(const std::string& name, Folder& folder) {
  folder.is_local = reports_all_changes(pattern_.path_of(name));
  folder.changed = time_of_change(pattern_.path_of(name));
  Listing listing = read(pattern_, name, folder.states);
  folder.polls_left = listing.error ? 0 : 1 + listing.size() / kEntriesPerPoll;
  listener_.note_listing(listing);
  folder.reported.merge(listing.folders);
  // The known subfolders may have been deleted. filenames() keeps them while their parent is away, or it would emit
  // their files again.
  if (!listing.error || !pattern_.is_of_names())
    folder.reported.insert(folder.subfolders.begin(), folder.subfolders.end());
}

// Adds or forgets the subfolder, and returns whether to visit it. A subfolder that cannot be examined is visited, so
// that its listing has the error.
bool FileLister::update_subfolder(const std::string& parent, const std::string& entry) {
  using Type = std::filesystem::file_type;
  Folder& above = folders_.at(parent);
  const std::string name = parent + entry + '/';
  std::error_code ignored;
  const Type type = std::filesystem::symlink_status(pattern_.path_of(parent + entry), ignored).type();
  const bool is_link = type == Type::symlink;
  const FilePattern::States states =
      pattern_.step(above.states, entry, is_link ? FilePattern::Entry::kLinkToFolder : FilePattern::Entry::kFolder);
  if ((type != Type::directory && type != Type::none && !is_link) || !pattern_.may_go_on(states)) {
    above.subfolders.erase(entry);
    forget(name);
    return false;
  }
  above.subfolders.insert(entry);
  Folder& folder = folders_[name];
  folder.states = states;
  folder.may_be_swapped = type != Type::directory;
  folder.has_link = is_link || above.has_link;
  polled_.insert(name);
  return true;
}

// Forgets a folder and all folders in it.
void FileLister::forget(const std::string& name) {
  for (auto below = folders_.find(name); below != folders_.end() && below->first.starts_with(name);) {
    if (watch_ != nullptr) watch_->forget_folder(pattern_.path_of(below->first));
    polled_.erase(below->first);
    listener_.note_gone(below->first);
    below = folders_.erase(below);
  }
}

bool FileLister::has_link(const std::string& name, const FileStamp& file) const {
  const auto folder = folders_.find(name.substr(0, name.rfind('/') + 1));
  return file.is_behind_link || (folder != folders_.end() && folder->second.has_link);
}

}  // namespace penstock::detail
