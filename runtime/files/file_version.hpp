// Tells whether a file has changed, and whether a process still writes it. The sources of folders use this to find the
// files that are new and complete.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "runtime/files/followed_file.hpp"

namespace penstock::detail {

// Returns the metadata of the file, which differs for each version of its content. Returns nothing if the path leads to
// no regular file. Throws FileError if it cannot tell.
std::optional<FileStamp> version_at(const std::string& path);

inline constexpr std::uint64_t kSampledAtEachEnd = 4096;
// Returns a checksum of both ends of the first `size` bytes, which recognises a known content without reading all of
// it. State files contain such checksums. For an object, it is the checksum of its ETag.
std::uint64_t sample_of_ends(const InputFile& file, std::uint64_t size);
// Returns sample_of_ends() of a whole file that has just been opened. A small file keeps its bytes for the first
// InputFile::read().
std::uint64_t sample_before_reading(InputFile& file);

// Whether a process has the file open for writing, or nothing if that is unknown. Linux tells it only to the owner of
// the file. The file must be on a local file system.
std::optional<bool> has_writer(const FollowedFile& file);

}  // namespace penstock::detail
