#include "runtime/formats/rolled/disk.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <string>
#include <system_error>
#include <utility>

#include "penstock/error.hpp"
#include "runtime/state/output_ledger.hpp"

namespace penstock::detail::rolling {
namespace {

// A consumer may remove empty folders at any time.
constexpr int kMostAttempts = 100;

[[noreturn]] void cannot(const char* action, const std::filesystem::path& path, int reason = errno) {
  const std::string text =
      std::string("cannot ") + action + " '" + path.string() + "': " + std::generic_category().message(reason);
  if (reason == ENOSPC || reason == EDQUOT || reason == EMFILE || reason == ENFILE || reason == ENOMEM)
    throw Unavailable(text);
  throw Error(text);
}

// Returns errno or 0. NFS lacks RENAME_NOREPLACE. link() is no substitute, because a crash after it would publish the file twice.
int try_rename(const std::filesystem::path& from, const std::filesystem::path& to, bool replaces) {
  if (::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), replaces ? 0 : RENAME_NOREPLACE) == 0) return 0;
  if (errno != EINVAL && errno != ENOSYS && errno != EOPNOTSUPP) return errno;
  if (!replaces && is_taken(to)) return EEXIST;
  return std::rename(from.c_str(), to.c_str()) == 0 ? 0 : errno;
}

}  // namespace

DiskFile::DiskFile(std::filesystem::path path, Mode mode)
    : path_(std::move(path)),
      file_(::open(path_.c_str(), O_CLOEXEC | (mode == Mode::kRead ? O_RDONLY : O_WRONLY | O_CREAT | O_TRUNC), 0666)) {
  if (file_ < 0) cannot(mode == Mode::kRead ? "open" : "create", path_);
}

DiskFile::~DiskFile() { ::close(file_); }

void DiskFile::append(std::string_view bytes) {
  for (std::size_t done = 0; done < bytes.size();) {
    const auto count = ::pwrite(file_, bytes.data() + done, bytes.size() - done, static_cast<off_t>(size_ + done));
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) cannot("write to", path_, count == 0 ? ENOSPC : errno);
    done += static_cast<std::size_t>(count);
  }
  size_ += bytes.size();
}

void DiskFile::read(std::uint64_t offset, void* to, std::size_t size) const {
  for (std::size_t done = 0; done < size;) {
    const auto count = ::pread(file_, static_cast<char*>(to) + done, size - done, static_cast<off_t>(offset + done));
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) cannot("read", path_, count == 0 ? ENODATA : errno);
    done += static_cast<std::size_t>(count);
  }
}

void DiskFile::sync() const {
  if (::fsync(file_) != 0 && errno != EINVAL) cannot("synchronise", path_);
}

void DiskFile::check_not_deleted() const {
  if (is_deleted(file_)) throw Error("'" + path_.string() + "' was deleted, but it has the rows of incomplete files");
}

void make_folder(const std::filesystem::path& path) {
  if (is_taken(path)) return;
  make_folder(path.parent_path());
  // If another program has just removed the parent, the caller's next step notices that.
  if (::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST && errno != ENOENT) cannot("create the folder", path);
  sync_folder(path.parent_path());
}

std::unique_ptr<DiskFile> create_in_folder(const std::filesystem::path& path) {
  for (int attempt = 1;; ++attempt) {
    make_folder(path.parent_path());
    try {
      return std::make_unique<DiskFile>(path, DiskFile::Mode::kCreate);
    } catch (const Error&) {
      if (attempt == kMostAttempts || is_taken(path.parent_path())) throw;
    }
  }
}

bool is_taken(const std::filesystem::path& path) {
  struct stat status {};
  if (::lstat(path.c_str(), &status) == 0) return true;
  if (errno != ENOENT) cannot("look at", path);
  return false;
}

Moved move_file(const std::filesystem::path& from, const std::filesystem::path& to, bool replaces) {
  for (int attempt = 1;; ++attempt) {
    const int reason = try_rename(from, to, replaces);
    if (reason == 0) return Moved::kDone;
    if (!is_taken(from)) return Moved::kSourceIsMissing;
    if (reason == EEXIST) return Moved::kNameIsTaken;
    if (reason != ENOENT || attempt == kMostAttempts) cannot("publish", to, reason);
    make_folder(to.parent_path());
  }
}

}  // namespace penstock::detail::rolling
