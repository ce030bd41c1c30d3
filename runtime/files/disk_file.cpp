// Wraps the system calls that read, write and sync local files. It repeats interrupted and partial calls, and throws a
// DiskError with the name of the file if a call fails.
#include "runtime/files/disk_file.hpp"

#include <unistd.h>

#include <atomic>
#include <system_error>
#include <utility>

#include "penstock/log.hpp"
#include "runtime/files/file_identity.hpp"

namespace penstock::detail {
namespace {

// Repeats a system call as long as a signal interrupts it.
template <class Call>
auto despite_signals(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

void warn_of_unsynced_folder(const DiskError& error, const char* advice) {
  log(LogLevel::kWarning, "stream",
      std::string(error.what()) + ". New files in such a folder can disappear after a loss of power. " + advice);
}

}  // namespace

DiskError::DiskError(const char* action, const std::filesystem::path& path, int code)
    : Unavailable(std::string("cannot ") + action + " '" + path.string() +
                  "': " + std::generic_category().message(code)),
      code_(code) {}

std::string DiskError::reason() const { return std::generic_category().message(code_); }

bool DiskError::is_shortage() const {
  return code_ == ENOSPC || code_ == EDQUOT || code_ == EMFILE || code_ == ENFILE || code_ == ENOMEM;
}

DiskFile::DiskFile(std::filesystem::path path, int flags, mode_t mode)
    : path_(std::move(path)), file_(::open(path_.c_str(), flags | O_CLOEXEC, mode)) {
  require(file_ >= 0, (flags & (O_TRUNC | O_EXCL)) != 0 ? "create" : "open");
}

DiskFile::DiskFile(const DiskFile& folder, const std::string& name, int flags, mode_t mode)
    : path_(folder.path_ / name), file_(::openat(folder.file_, name.c_str(), flags | O_CLOEXEC, mode)) {
  require(file_ >= 0, "open");
}

DiskFile::DiskFile(int descriptor, std::filesystem::path name)
    : path_(std::move(name)), file_(::fcntl(descriptor, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)) {
  require(file_ >= 0, "open");
}

DiskFile::~DiskFile() {
  try {
    close();
  } catch (const DiskError& error) {
    log(LogLevel::kError, "stream", error.what());
  }
}

// Linux closes the descriptor even if a signal interrupts the call, so EINTR is no error.
void DiskFile::close() { require(file_ < 0 || ::close(std::exchange(file_, -1)) == 0 || errno == EINTR, "close"); }

void DiskFile::require(bool has_worked, const char* action) const {
  if (!has_worked) throw DiskError(action, path_, errno);
}

struct stat DiskFile::status() const {
  struct stat status {};
  require(::fstat(file_, &status) == 0, "look at");
  return status;
}

bool DiskFile::is_deleted_or_replaced(const std::string& path) const {
  struct stat own {};
  struct stat named {};
  if (::fstat(file_, &own) != 0) {
    // A network file system reports ESTALE for a file that another machine has deleted.
    require(errno == ESTALE, "look at");
    return true;
  }
  // If nothing is at the path, the file was either moved, or deleted and so has no links.
  if (::stat(path.c_str(), &named) != 0) return own.st_nlink == 0;
  return named.st_dev != own.st_dev || named.st_ino != own.st_ino;
}

std::string_view DiskFile::read_at(std::uint64_t offset, std::span<char> buffer) const {
  std::size_t done = 0;
  while (done < buffer.size()) {
    const auto count = despite_signals(
        [&] { return ::pread(file_, &buffer[done], buffer.size() - done, static_cast<off_t>(offset + done)); });
    require(count >= 0, "read");
    if (count == 0) break;
    done += static_cast<std::size_t>(count);
  }
  return {buffer.data(), done};
}

void DiskFile::read_from(std::uint64_t offset, absl::FunctionRef<void(std::string_view)> use) const {
  std::string buffer(std::size_t{64} << 10, '\0');
  for (std::string_view piece; !(piece = read_at(offset, buffer)).empty(); offset += piece.size()) use(piece);
}

void DiskFile::write(std::string_view& rest) const {
  while (!rest.empty()) {
    const auto count = despite_signals([&] { return ::write(file_, rest.data(), rest.size()); });
    if (count <= 0) throw DiskError("write to", path_, count == 0 ? ENOSPC : errno);
    rest.remove_prefix(static_cast<std::size_t>(count));
  }
}

void DiskFile::write_at(std::uint64_t offset, std::string_view bytes) const {
  for (std::size_t done = 0; done < bytes.size();) {
    const auto count = despite_signals(
        [&] { return ::pwrite(file_, &bytes[done], bytes.size() - done, static_cast<off_t>(offset + done)); });
    if (count <= 0) throw DiskError("write to", path_, count == 0 ? ENOSPC : errno);
    done += static_cast<std::size_t>(count);
  }
}

void DiskFile::truncate(std::uint64_t size) const {
  require(despite_signals([&] { return ::ftruncate(file_, static_cast<off_t>(size)); }) == 0, "truncate");
}

// EINVAL means that the file system has nothing to synchronise.
void DiskFile::sync() const {
  require(despite_signals([this] { return ::fdatasync(file_); }) == 0 || errno == EINVAL, "synchronise");
}

void DiskFile::sync_entries() const {
  if (despite_signals([this] { return ::fsync(file_); }) == 0) return;
  const int code = errno;
  // With these codes, file systems say that they cannot sync a folder.
  require(code == EINVAL || code == EOPNOTSUPP || code == ENOSYS || code == EBADF, "synchronise");
  static std::atomic<bool> has_warned{false};
  if (!has_warned.exchange(true))
    warn_of_unsynced_folder(DiskError("synchronise", path_, code), "Use a file system that can sync folders");
}

bool is_deleted(int file) {
  struct stat status {};
  return ::fstat(file, &status) == 0 && status.st_nlink == 0;
}

void sync_folder(const std::filesystem::path& path) try {
  DiskFile(path.empty() ? "." : path, O_RDONLY | O_DIRECTORY).sync_entries();
} catch (const DiskError& error) {
  if (error.code() == ENOENT || error.code() == ESTALE) return;
  if (!error.is_denial()) throw;
  static std::atomic<bool> has_warned{false};
  if (!has_warned.exchange(true))
    warn_of_unsynced_folder(error, "Let the program read the folder, so that it can sync it");
}

void sync_folder_of(const std::string& path) { sync_folder(real_path(path).parent_path()); }

}  // namespace penstock::detail
