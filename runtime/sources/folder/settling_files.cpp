// Holds back the new files of a watched folder until they are complete, so that a source reads no half-written file.
#include "runtime/sources/folder/settling_files.hpp"

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "runtime/files/file_version.hpp"
#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {

SettlingFiles::SettlingFiles(Rules rules, const FilePattern& pattern, const Loop& loop)
    : rules_(std::move(rules)), pattern_(pattern), loop_(loop) {}

void SettlingFiles::note(const std::string& name, const FileStamp& version, TimePoint now) {
  const auto [file, is_new] = files_.try_emplace(name, File{.seen = now});
  if (is_new || file->second.version != version) set_version(file->second, version);
}

void SettlingFiles::put_back(const std::string& name, const FileStamp& version, TimePoint now) {
  files_[name] = {version, now, loop_.now()};
}

void SettlingFiles::erase_folder(const std::string& folder) {
  for (auto file = files_.lower_bound(folder); file != files_.end() && file->first.starts_with(folder);)
    file = files_.erase(file);
  forget_writers([&](const std::string& name) { return name.starts_with(folder); });
}

void SettlingFiles::for_each(absl::FunctionRef<void(const std::string&)> visit) const {
  for (const auto& [name, file] : files_) visit(name);
}

// A local file that is seen for the first time has been quiet since its last write. The time of a file on a server is
// from another clock, so it is not used.
void SettlingFiles::set_version(File& file, const FileStamp& version) const {
  const bool is_first = std::exchange(file.version, version) == FileStamp();
  file.changed = loop_.now();
  file.looks_unfinished = false;
  if (!is_first || !is_local_ || loop_.has_virtual_time() || version.modified < 0) return;
  file.changed -= std::max<Duration>(
      std::chrono::system_clock::now().time_since_epoch() - std::chrono::nanoseconds(version.modified),
      Duration::zero());
}

// A file waits only for those that were there when it came. So a steady flow of new files holds none back for long.
void SettlingFiles::promote(TimePoint now, absl::FunctionRef<bool(const std::string&, const FileStamp&)> take) {
  held_from_ = TimePoint::max();
  for (auto next = files_.begin(); next != files_.end();) {
    const auto at = next++;
    File& file = at->second;
    if (file.seen >= held_from_) continue;
    if (is_complete(at->first, file, now)) {
      const auto complete = files_.extract(at);
      if (!take(complete.key(), complete.mapped().version)) return;
    } else if ((now - file.seen) / kPatience <= rules_.settle_time) {
      held_from_ = file.seen;
    }
  }
}

// Whether the file has been quiet for the settle time, has no writer, and does not look unfinished. After kPatience
// settle times it is *overdue*, and its content no longer matters. This also updates `file`, and warns of a stalled
// writer.
bool SettlingFiles::is_complete(const std::string& name, File& file, TimePoint now) const {
  const Duration quiet = loop_.now() - file.changed;
  if (quiet < rules_.settle_time) return false;
  const bool is_overdue = quiet / kPatience >= rules_.settle_time;
  if (file.looks_unfinished && !is_overdue) return false;
  const std::string path = pattern_.path_of(name);
  std::shared_ptr<FollowedFile> open;
  try {
    // Opening a pipe would wake its writer.
    if (FileStamp::of_regular(path) || errno != ENOENT) open = FollowedFile::open(path, true);
  } catch (const FileError&) {  // a copy may get its permissions last
    return is_overdue && !unclosed_.contains(name);
  }
  // A file that has changed begins to settle again. One that is gone counts as complete, with an empty version.
  if (const FileStamp version = open ? open->status() : FileStamp(); !open || version != file.version) {
    set_version(file, version);
    return !open;
  }
  if (!is_written(name, *open)) {
    file.looks_unfinished = !is_overdue && rules_.looks_unfinished(open);
    return !file.looks_unfinished;
  }
  if (std::min<Duration>(quiet, now - file.seen) >= kStallWarning && !std::exchange(file.has_warned, true)) {
    warn_of_input(
        std::string(rules_.kind) + "('" + path +
        "'): the file has not changed for a minute, but is still open for writing. It is read when it is closed");
  }
  return false;
}

void SettlingFiles::note_change(const std::string& name, FolderChange::Kind kind) {
  unclosed_.erase(name);
  if (kind == FolderChange::Kind::kWritten) unclosed_.insert(name);
}

bool SettlingFiles::is_written(const std::string& name, const FollowedFile& file) const {
  return (is_local_ ? has_writer(file) : std::nullopt).value_or(unclosed_.contains(name));
}

}  // namespace penstock::detail
