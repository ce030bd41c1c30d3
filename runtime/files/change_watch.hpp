// Collects the changes of files and folders, and waits for them.
#pragma once

#include <asio/awaitable.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "penstock/loop.hpp"

namespace penstock::detail {

// A change of the names in a folder.
struct FolderChange {
  enum class Kind : std::uint8_t {
    kAdded,      // created, or renamed to this name
    kRemoved,    // deleted, or renamed from this name
    kUnwatched,  // the folder was deleted or unmounted
    kOverflow,   // the kernel has dropped changes of any folder
    kWritten,    // these two need `with_writes`
    kClosed,     // by a writer
  };

  Kind kind;
  std::string folder = {};  // as it was passed to note_folder()
  std::string name = {};
  std::uint32_t rename = 0;  // the same number in both changes of a rename, otherwise 0
  bool is_folder = false;
};

// Uses inotify. The kernel collects the changes, also while the source is stopped or its loop is busy. Without inotify,
// or when the kernel has no watches left, there are no changes and the caller has to poll. Not thread-safe.
//
// Call note_...() and take(), then look at the files, then wait. A change after take() ends the next wait.
class ChangeWatch {
 public:
  static constexpr int kNoWatch = -1;
  static constexpr std::size_t kMaxChanges = 65'536;  // of one take()

  ChangeWatch();
  ~ChangeWatch();
  ChangeWatch(const ChangeWatch&) = delete;
  ChangeWatch& operator=(const ChangeWatch&) = delete;

  // Watches for files that appear in this folder or leave it. Returns kNoWatch if that is not possible. Otherwise it
  // returns a number that stays the same as long as the path leads to the same folder.
  int note_folder(const std::string& path, bool with_writes = false);
  void forget_folder(const std::string& path);
  // Watches for writes to these open files, instead of the files of the previous call.
  void note_files(const std::vector<int>& files);

  // Returns the changes since the last call, in order.
  std::vector<FolderChange> take();

  // The inotify descriptor, or -1.
  int handle() const { return inotify_; }

 private:
  const int inotify_;
  std::map<std::string, int> watches_;
  std::map<int, std::set<std::string>> folders_;  // with symbolic links, several paths lead to one folder
  std::set<int> files_;
};

// Waits for a ChangeWatch on a loop. Use it on the loop's thread.
class ChangeWait {
 public:
  ChangeWait(std::shared_ptr<Loop> loop, const ChangeWatch& watch);

  // Waits until something has changed or `longest` has passed. In virtual time, it always waits for `longest`. Throws
  // if cancelled.
  asio::awaitable<void> wait(Duration longest);

 private:
  const std::shared_ptr<Loop> loop_;
  std::optional<asio::posix::stream_descriptor> inotify_;
};

// Whether the folder is on a file system that is known to report all changes through inotify. A network file system
// accepts a watch too, but reports only the changes of this machine.
bool reports_all_changes(const std::string& folder);

}  // namespace penstock::detail
