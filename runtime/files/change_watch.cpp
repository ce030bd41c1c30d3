#include "runtime/files/change_watch.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/inotify.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <array>
#include <cstring>
#include <utility>

#include "runtime/files/readable.hpp"

namespace penstock::detail {
namespace {

FolderChange::Kind kind_of_change(std::uint32_t mask) {
  if ((mask & (IN_CREATE | IN_MOVED_TO)) != 0) return FolderChange::Kind::kAdded;
  if ((mask & (IN_DELETE | IN_MOVED_FROM)) != 0) return FolderChange::Kind::kRemoved;
  if ((mask & IN_MODIFY) != 0) return FolderChange::Kind::kWritten;
  if ((mask & IN_CLOSE_WRITE) != 0) return FolderChange::Kind::kClosed;
  return (mask & IN_Q_OVERFLOW) != 0 ? FolderChange::Kind::kOverflow : FolderChange::Kind::kUnwatched;
}

}  // namespace

ChangeWatch::ChangeWatch() : inotify_(::inotify_init1(IN_CLOEXEC | IN_NONBLOCK)) {}

ChangeWatch::~ChangeWatch() {
  if (inotify_ >= 0) ::close(inotify_);
}

int ChangeWatch::note_folder(const std::string& path, bool with_writes) {
  const std::uint32_t writes = with_writes ? IN_MODIFY | IN_CLOSE_WRITE | IN_EXCL_UNLINK | IN_MOVE_SELF : 0;
  const int watch = ::inotify_add_watch(inotify_, path.c_str(),
                                        IN_CREATE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_ONLYDIR | writes);
  if (const auto known = watches_.find(path); known != watches_.end() && known->second == watch) return watch;
  forget_folder(path);
  if (watch < 0) return kNoWatch;
  watches_[path] = watch;
  folders_[watch].insert(path);
  return watch;
}

void ChangeWatch::forget_folder(const std::string& path) {
  const auto known = watches_.extract(path);
  if (!known) return;
  auto& paths = folders_[known.mapped()];
  paths.erase(path);
  if (!paths.empty()) return;
  folders_.erase(known.mapped());
  ::inotify_rm_watch(inotify_, known.mapped());
}

// Watches the open files, not their paths, because a path may name another file by now.
void ChangeWatch::note_files(const std::vector<int>& files) {
  std::set<int> watches;
  for (const int file : files) {
    const std::string path = "/proc/self/fd/" + std::to_string(file);
    if (const int watch = ::inotify_add_watch(inotify_, path.c_str(), IN_MODIFY); watch >= 0) watches.insert(watch);
  }
  for (const int watch : files_) {
    if (!watches.contains(watch)) ::inotify_rm_watch(inotify_, watch);
  }
  files_ = std::move(watches);
}

std::vector<FolderChange> ChangeWatch::take() {
  std::vector<FolderChange> changes;
  std::array<char, 4096> bytes;
  while (changes.size() < kMaxChanges) {
    const auto got = ::read(inotify_, bytes.data(), bytes.size());
    if (got <= 0) break;
    for (std::size_t at = 0; at < static_cast<std::size_t>(got);) {
      inotify_event event;
      std::memcpy(&event, bytes.data() + at, sizeof(event));
      at += sizeof(event);
      const std::string name = event.len > 0 ? bytes.data() + at : "";
      if (kind_of_change(event.mask) == FolderChange::Kind::kOverflow) {
        changes.push_back({FolderChange::Kind::kOverflow});
      } else if (const auto paths = folders_.find(event.wd); paths != folders_.end()) {
        for (const auto& path : paths->second) {
          changes.push_back({kind_of_change(event.mask), path, name, event.cookie, (event.mask & IN_ISDIR) != 0});
        }
      }
      at += event.len;
    }
  }
  return changes;
}

// A copy of the descriptor, because the watch outlives the loop's executor.
ChangeWait::ChangeWait(std::shared_ptr<Loop> loop, const ChangeWatch& watch) : loop_(std::move(loop)) {
  const int copy = ::fcntl(watch.handle(), F_DUPFD_CLOEXEC, 0);
  if (copy >= 0) inotify_.emplace(loop_->executor(), copy);
}

asio::awaitable<void> ChangeWait::wait(Duration longest) {
  std::vector<asio::posix::stream_descriptor*> descriptors;
  if (inotify_) descriptors.push_back(&*inotify_);
  return until_readable(loop_, std::move(descriptors), longest);
}

bool reports_all_changes(const std::string& folder) {
  constexpr std::uint32_t kZfsMagic = 0x2FC12FC1;  // ZFS is not part of Linux
  struct statfs system {};
  if (::statfs(folder.c_str(), &system) != 0) return false;
  switch (static_cast<std::uint32_t>(system.f_type)) {
    case EXT4_SUPER_MAGIC:
    case XFS_SUPER_MAGIC:
    case BTRFS_SUPER_MAGIC:
    case F2FS_SUPER_MAGIC:
    case TMPFS_MAGIC:
    case OVERLAYFS_SUPER_MAGIC:
    case kZfsMagic:
      return true;
    default:
      return false;
  }
}

}  // namespace penstock::detail
