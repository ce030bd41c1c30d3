// The operations on folders and names with which rolled output (penstock/formats/rolled.hpp) publishes its files. They
// must work while other programs change the same folders: a consumer of the files may remove an empty folder, and
// another sink may take a name first. The functions throw DiskError.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <set>

#include "runtime/files/disk_file.hpp"

namespace penstock::detail::rolling {

// The flags of open() for a new file.
inline constexpr int kCreating = O_WRONLY | O_CREAT | O_TRUNC;

// Creates a folder and its parents, and makes the new entries durable.
void make_folder(const std::filesystem::path& path);
inline constexpr std::size_t kMostSyncsAtOnce = 16;
// Makes the entries of these folders durable, on at most so many threads.
void sync_folders(const std::set<std::filesystem::path>& folders, std::size_t threads);
// Creates a file that only its user can read, and its folder.
std::unique_ptr<DiskFile> create_in_folder(const std::filesystem::path& path);
// Whether anything exists at the path, even a broken link.
bool is_taken(const std::filesystem::path& path);

// Throws Unavailable if `folder`, which is below `root` and need not exist, is on another mount. A file could not be
// renamed into that folder.
void check_same_mount(const std::filesystem::path& root, std::filesystem::path folder);

enum class Moved : std::uint8_t { kDone, kSourceIsMissing, kNameIsTaken };
// Renames a file atomically, and creates the folder of `to`. It overwrites an existing file only with `replaces`.
Moved move_file(const std::filesystem::path& from, const std::filesystem::path& to, bool replaces);

}  // namespace penstock::detail::rolling
