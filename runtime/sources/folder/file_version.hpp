// Tells whether a file has changed, and whether a process still writes it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "runtime/sources/followed_file.hpp"

namespace penstock::detail {

// The functions throw FileError.
struct FileVersion {
  // Returns nothing if the path leads to no regular file.
  static std::optional<FileVersion> of(const std::string& path);
  // As of FollowedFile::open().
  static FileVersion of(const FollowedFile& file);
  bool operator==(const FileVersion&) const = default;

  std::uint64_t inode = 0;
  std::uint64_t size = 0;
  std::int64_t modified = 0;  // in nanoseconds since 1970
};

inline constexpr std::uint64_t kSampledAtEachEnd = 4096;
// A checksum of both ends of the first `size` bytes. State files contain it.
std::uint64_t sample_of_ends(const FollowedFile& file, std::uint64_t size);

// When the file was created, in nanoseconds since 1970, or 0 if its file system does not tell.
std::int64_t birth_of(const FollowedFile& file);

// Whether a process has the file open for writing. Linux tells that only to its owner. The file must be on a local file system.
std::optional<bool> has_writer(const FollowedFile& file);

}  // namespace penstock::detail
