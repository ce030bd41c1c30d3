#include "runtime/sources/folder/file_version.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <csignal>

#include "runtime/state/checksum.hpp"

namespace penstock::detail {
namespace {

// It wraps around for absurd times, which only need to be comparable.
std::int64_t time_of_file(std::int64_t seconds, std::int64_t nanoseconds) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(seconds) * 1'000'000'000 +
                                   static_cast<std::uint64_t>(nanoseconds));
}

}  // namespace

std::optional<FileVersion> FileVersion::of(const std::string& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) {
    if (errno == ENOENT || errno == ENOTDIR || errno == ENAMETOOLONG) return std::nullopt;
    throw_file_error("look at", path, errno);
  }
  if (!S_ISREG(status.st_mode)) return std::nullopt;
  return FileVersion{status.st_ino, static_cast<std::uint64_t>(status.st_size),
                     time_of_file(status.st_mtim.tv_sec, status.st_mtim.tv_nsec)};
}

FileVersion FileVersion::of(const FollowedFile& file) {
  return {file.status().id.second, file.status().size, file.status().modified.count()};
}

std::uint64_t sample_of_ends(const FollowedFile& file, std::uint64_t size) {
  Checksum sum;
  sum.add(file.bytes_at(0, std::min(size, kSampledAtEachEnd)));
  if (size > kSampledAtEachEnd) sum.add(file.bytes_at(size - kSampledAtEachEnd, kSampledAtEachEnd));
  return sum.value();
}

std::int64_t birth_of(const FollowedFile& file) {
  struct statx status {};
  if (::statx(file.handle(), "", AT_EMPTY_PATH, STATX_BTIME, &status) != 0 || (status.stx_mask & STATX_BTIME) == 0)
    return 0;
  return time_of_file(status.stx_btime.tv_sec, status.stx_btime.tv_nsec);
}

// A file with a writer gets no read lease. If a writer comes during the lease, the kernel sends a signal. The usual SIGIO would
// end the process, but SIGURG is ignored by default.
std::optional<bool> has_writer(const FollowedFile& file) {
  if (::fcntl(file.handle(), F_SETSIG, SIGURG) != 0) return std::nullopt;
  if (::fcntl(file.handle(), F_SETLEASE, F_RDLCK) != 0) return errno == EAGAIN ? std::optional(true) : std::nullopt;
  ::fcntl(file.handle(), F_SETLEASE, F_UNLCK);
  return false;
}

}  // namespace penstock::detail
