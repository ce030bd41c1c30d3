// A log is *rotated* when a tool renames it or copies and truncates it, so that the lines of app.log end up in
// app.log.1. A source that has missed a rotation, for example between two runs, must still read these lines. These
// functions search the folder of the log for such files. Tail, Rotations and saved_files.cpp call them.
#pragma once

#include <chrono>
#include <filesystem>
#include <optional>
#include <vector>

#include "runtime/files/followed_file.hpp"

namespace penstock::detail {

// In all functions, `log` is the path of the log without symbolic links. The files that were rotated later than a known
// one are those that were modified later, and whose names differ from its name only in the numbers that the rotation
// has added: app.log.2 and app.log.1 for app.log.3, but not app.log.1.gz. They are sorted by age, oldest first.

// Returns all files that may have been rotated: those whose names begin like the name of the log.
std::vector<std::filesystem::path> rotated_files_of(const std::filesystem::path& log);

// Whether the name of the file ends like that of a compressed one.
bool looks_compressed(const std::filesystem::path& path);

// Returns the files with content that were written after this time, and have the name of the log and a number. They may
// be compressed.
std::vector<std::filesystem::path> rotated_since(const std::filesystem::path& log, std::chrono::nanoseconds time);

// Returns the files that were rotated later than `renamed`, or nullopt if `renamed` is not in the folder.
std::optional<std::vector<std::filesystem::path>> rotated_after(const std::filesystem::path& log,
                                                                const FollowedFile& renamed);

// Returns the copy that was made of a file before it was truncated, and then the files that were rotated later. Returns
// no files if there is no such copy.
std::vector<std::filesystem::path> copies_of(const std::filesystem::path& log, const FollowedFile& truncated);

// Whether any file whose name begins like that of the log was written after the last check of `truncated`.
bool was_rotated(const std::filesystem::path& log, const FollowedFile& truncated);

}  // namespace penstock::detail
