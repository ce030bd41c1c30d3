// A library for LD_PRELOAD that records which contents of a folder would survive a loss of power. disk.py puts them back.
//
// PENSTOCK_SYNCS_OF names the folder. The folder PENSTOCK_SYNCS_TO gets these files:
//
//   INODE.synced  the content of a file at its last fsync() or fdatasync()
//   INODE.link    a hard link to that file, so that no other file gets its inode
//   names         the files at the last sync of the folder itself: lines with an inode and a name
//
// The syncs of the file with the name PENSTOCK_SYNCS_IGNORE are not recorded.
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <string>

namespace {

namespace fs = std::filesystem;

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

// Returns the inode.
std::string link_to(const fs::path& file, const fs::path& records) {
  struct stat status {};
  if (::stat(file.c_str(), &status) != 0) std::abort();
  std::string inode = std::to_string(status.st_ino);
  if (const fs::path link = records / (inode + ".link"); !fs::exists(link)) fs::create_hard_link(file, link);
  return inode;
}

// An exception aborts the program, which fails the test.
int record_sync(long call, int descriptor) noexcept {
  const fs::path folder = variable("PENSTOCK_SYNCS_OF");
  const fs::path records = variable("PENSTOCK_SYNCS_TO");
  std::error_code closed;
  const fs::path path = fs::read_symlink("/proc/self/fd/" + std::to_string(descriptor), closed);
  if (closed || (path != folder && path.parent_path() != folder) ||
      path.filename() == variable("PENSTOCK_SYNCS_IGNORE"))
    return static_cast<int>(::syscall(call, descriptor));

  // A sync covers only the writes before its start, and it counts only when it has returned.
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  const fs::path partial = records / "partial";
  fs::path record = records / "names";
  if (path == folder) {
    std::ofstream names(partial);
    for (const fs::directory_entry& file : fs::directory_iterator(folder))
      names << link_to(file.path(), records) << ' ' << file.path().filename().string() << '\n';
    if (!names.flush()) std::abort();
  } else {
    record = records / (link_to(path, records) + ".synced");
    // Closing a descriptor drops the program's locks on the file. No second program runs, so that is harmless.
    fs::copy_file(path, partial, fs::copy_options::overwrite_existing);
  }
  const auto result = static_cast<int>(::syscall(call, descriptor));
  if (result == 0) fs::rename(partial, record);
  return result;
}

}  // namespace

extern "C" [[gnu::visibility("default")]] int fsync(int descriptor) { return record_sync(SYS_fsync, descriptor); }
extern "C" [[gnu::visibility("default")]] int fdatasync(int descriptor) {
  return record_sync(SYS_fdatasync, descriptor);
}
