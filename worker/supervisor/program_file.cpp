#include "worker/supervisor/program_file.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"

#ifndef MFD_EXEC
#define MFD_EXEC 0x0010U  // newer than the C library; some systems require it for executable memory
#endif

namespace penstock::worker {
namespace {

std::string path_of(int fd) { return absl::StrCat("/proc/self/fd/", fd); }

bool is_executable(int fd) { return access(path_of(fd).c_str(), X_OK) == 0; }

// Returns -1 if this system does not execute memory files.
int in_memory(const std::string& name) {
  constexpr unsigned kFlags = MFD_CLOEXEC | MFD_ALLOW_SEALING;
  int fd = memfd_create(name.c_str(), kFlags | MFD_EXEC);
  if (fd < 0 && errno == EINVAL) fd = memfd_create(name.c_str(), kFlags);  // the kernel does not know MFD_EXEC
  if (fd < 0 || is_executable(fd)) return fd;
  close(fd);
  errno = EACCES;
  return -1;
}

int on_disk() {
  const char* folder = std::getenv("TMPDIR");
  return open(folder != nullptr ? folder : "/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, S_IRUSR | S_IWUSR | S_IXUSR);
}

}  // namespace

absl::StatusOr<ProgramFile> ProgramFile::create(const std::string& name) {
  std::string shown = name.substr(0, 200);
  std::ranges::replace(shown, '/', '_');
  const int fd = in_memory("penstock/" + shown);  // the slash gives it an origin() that no other file has
  if (fd < 0) return create_on_disk();
  return ProgramFile(fd);
}

absl::StatusOr<ProgramFile> ProgramFile::create_on_disk() {
  const int fd = on_disk();
  if (fd < 0) return absl::ErrnoToStatus(errno, "cannot create a file for the program");
  return ProgramFile(fd);
}

ProgramFile::ProgramFile(ProgramFile&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}

ProgramFile::~ProgramFile() {
  if (fd_ >= 0) close(fd_);
}

absl::Status ProgramFile::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(fd_, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return absl::ErrnoToStatus(errno, "cannot write the program");
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return absl::OkStatus();
}

std::uint64_t ProgramFile::size() const { return static_cast<std::uint64_t>(lseek(fd_, 0, SEEK_END)); }

bool ProgramFile::read_end(std::span<std::byte> bytes) const {
  return size() >= bytes.size() &&
         pread(fd_, bytes.data(), bytes.size(), static_cast<off_t>(size() - bytes.size())) == std::ssize(bytes);
}

absl::Status ProgramFile::cut_off(std::uint64_t count) {
  if (ftruncate(fd_, static_cast<off_t>(size() - count)) == 0) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "cannot write the program");
}

absl::Status ProgramFile::move_end(std::uint64_t count, ProgramFile& to) {
  const auto end = static_cast<off_t>(size());
  for (off_t offset = end - static_cast<off_t>(count); offset < end;) {
    const ssize_t copied = sendfile(to.fd_, fd_, &offset, static_cast<std::size_t>(end - offset));
    if (copied < 0 && errno == EINTR) continue;
    if (copied <= 0) return absl::ErrnoToStatus(copied < 0 ? errno : EIO, "cannot write a library of the program");
  }
  return cut_off(count);
}

absl::Status ProgramFile::seal() {
  constexpr int kSeals = F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE;
  if (fcntl(fd_, F_ADD_SEALS, kSeals) == 0) return absl::OkStatus();
  // This is a file on disk. The kernel does not execute it while it is open for writing.
  const int readable = open(path_of(fd_).c_str(), O_RDONLY | O_CLOEXEC);
  if (readable < 0) return absl::ErrnoToStatus(errno, "cannot open the program again");
  close(std::exchange(fd_, readable));
  if (is_executable(fd_)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this machine allows no program to run from memory or from the folder for temporary files. Set TMPDIR to a "
      "folder that is not mounted with noexec");
}

std::string ProgramFile::path() const { return path_of(fd_); }

std::string ProgramFile::origin() const {
  std::error_code ignored;
  return std::filesystem::read_symlink(path(), ignored).parent_path();
}

std::string ProgramFile::path_for_others() const { return absl::StrCat("/proc/", getpid(), "/fd/", fd_); }

}  // namespace penstock::worker
