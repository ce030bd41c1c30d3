// Replaces the old content of a sink's file as late as possible, so that a job which fails does not destroy it. It
// either empties the file once, or lets the sinks write to a second file (the *draft*) that replaces it at the end.
#include "runtime/files/truncation.hpp"

#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/log.hpp"
#include "runtime/files/file_identity.hpp"

namespace penstock::detail {

void warn_of_incomplete_output(const std::string& sink, InputEnd end, const std::string& incomplete_path) {
  log(LogLevel::kWarning, "stream",
      sink + " replaces no file, because " + text_of_end(end) + ". Its output so far is in '" + incomplete_path + "'");
}

std::shared_ptr<Truncation> Truncation::of(const DiskFile& file, bool is_wanted) {
  // `all` has the truncation of each file in this process, by device and inode. Both objects are never destroyed, so
  // that sinks can use them while the process exits.
  static auto& mutex = *new Mutex;
  static auto& all = *new std::map<std::pair<dev_t, ino_t>, std::weak_ptr<Truncation>>;
  const struct stat status = file.status();
  if (!S_ISREG(status.st_mode)) return nullptr;
  const MutexLock lock(mutex);
  std::erase_if(all, [](const auto& each) { return each.second.expired(); });
  auto& known = all[{status.st_dev, status.st_ino}];
  if (auto waiting = known.lock()) {
    const MutexLock own(waiting->mutex_);
    // A new sink shares a pending truncation, unless an incomplete input has already spoiled its draft.
    if (!waiting->is_over_ && waiting->worst_end_ == InputEnd::kComplete) return waiting;
  }
  auto made = is_wanted ? std::make_shared<Truncation>() : nullptr;
  known = made;
  return made;
}

void Truncation::apply(const DiskFile& file) {
  const MutexLock lock(mutex_);
  if (!is_over_) file.truncate(0);
  is_over_ = true;
}

void Truncation::cancel() {
  const MutexLock lock(mutex_);
  is_over_ = true;
}

void Truncation::apply_if_unwritten(const std::string& path) try {
  if (!FileStamp::of_regular(path)) return;
  const DiskFile file(path, O_WRONLY);
  // With `false`, of() only finds a pending truncation, and makes no new one.
  if (const auto waiting = of(file, false); waiting && !waiting->has_writers()) waiting->apply(file);
} catch (const DiskError& error) {
  log(LogLevel::kWarning, "stream", error.what() + std::string(". It may still have the lines of an earlier run"));
}

bool Truncation::has_writers() {
  const MutexLock lock(mutex_);
  return writers_ > 0;
}

void Truncation::add_writer() {
  const MutexLock lock(mutex_);
  ++writers_;
}

std::shared_ptr<DiskFile> Truncation::open_draft(const DiskFile& file, const std::string& draft) try {
  const MutexLock lock(mutex_);
  if (is_over_ || file.size() == 0) return nullptr;
  const bool is_new = draft_.empty();
  if (is_new) ::unlink(draft.c_str());  // O_EXCL notices a failure
  auto opened =
      std::make_shared<DiskFile>(is_new ? draft : draft_, O_WRONLY | O_APPEND | (is_new ? O_CREAT | O_EXCL : 0),
                                 (file.status().st_mode & 0666) | 0600);
  if (is_new) draft_ = draft;
  return opened;
} catch (const DiskError& error) {
  // A program that may write only the file itself would get the warning in each run.
  if (!error.is_denial() && error.code() != EROFS)
    log(LogLevel::kWarning, "stream", error.what() + (". So '" + file.path().string() + "' loses its old content now"));
  return nullptr;
}

void Truncation::close_draft(const DiskFile& file, InputEnd end, const std::string& sink) {
  const MutexLock lock(mutex_);
  worst_end_ = std::max(worst_end_, end);
  if (--writers_ > 0 || draft_.empty()) return;
  // This was the last sink. One incomplete input is enough to keep the old content.
  if (worst_end_ == InputEnd::kComplete) {
    publish_draft(file);
  } else {
    warn_of_incomplete_output(sink, worst_end_, draft_);
  }
}

// Renames the draft to the file's name, which is atomic. Returns false if that would lose the file's links, its owner
// or its access list, or if it fails, as for a mounted file. The caller then copies the draft.
bool Truncation::rename_draft(const DiskFile& file, const DiskFile& draft) {
  const std::string path = draft_.substr(0, draft_.size() - std::string_view(kIncompleteEnding).size());
  const struct stat own = draft.status();
  struct stat old {};
  if (::lstat(path.c_str(), &old) != 0 || !S_ISREG(old.st_mode) || old.st_nlink != 1 || old.st_uid != own.st_uid ||
      old.st_gid != own.st_gid || ::fgetxattr(file.descriptor(), "system.posix_acl_access", nullptr, 0) > 0)
    return false;
  draft.sync();
  return ::fchmod(draft.descriptor(), old.st_mode & ALLPERMS) == 0 && std::rename(draft_.c_str(), path.c_str()) == 0;
}

// Puts the lines of the draft into the file, by a rename if possible, and otherwise by copying. If the truncation is
// already over, the file keeps its content, and the lines are added to it.
void Truncation::publish_draft(const DiskFile& file) {
  const DiskFile draft(draft_, O_RDONLY);
  if (!is_over_ && rename_draft(file, draft)) {
    is_over_ = true;
    return;
  }
  if (!std::exchange(is_over_, true)) file.truncate(0);
  draft.read_from(0, [&](std::string_view piece) { file.write(piece); });
  if (::unlink(draft_.c_str()) != 0) throw DiskError("remove", draft.path(), errno);
}

}  // namespace penstock::detail
