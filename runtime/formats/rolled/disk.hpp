// Creates the folders of rolled output and renames its files, while consumers may remove folders and other sinks may
// compete for names. The functions throw DiskError.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>

#include "runtime/files/disk_file.hpp"

namespace penstock::detail::rolling {

inline constexpr int kCreating = O_WRONLY | O_CREAT | O_TRUNC;

// Creates a folder and its parents, and makes the new entries durable.
void make_folder(const std::filesystem::path& path);
// Creates a file and its folder.
std::unique_ptr<DiskFile> create_in_folder(const std::filesystem::path& path);
bool is_taken(const std::filesystem::path& path);

// Throws Unavailable if `folder`, which is below `root` and need not exist, is on another mount.
void check_same_mount(const std::filesystem::path& root, std::filesystem::path folder);

enum class Moved : std::uint8_t { kDone, kSourceIsMissing, kNameIsTaken };
// Renames a file atomically, and creates the folder of `to`.
Moved move_file(const std::filesystem::path& from, const std::filesystem::path& to, bool replaces);

}  // namespace penstock::detail::rolling
