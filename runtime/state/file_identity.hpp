// Recognises a file under another spelling of its path, and tells it from a copy.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

#include "penstock/saved_state.hpp"

namespace penstock::detail {

// Tells a file from an earlier one with the same name. The inode number alone does not, because it is reused.
struct FileStamp {
  // Returns nothing if the file does not exist. Does not follow a symbolic link.
  static std::optional<FileStamp> of(const std::filesystem::path& path);

  bool is_same_file(const FileStamp& other) const {
    return inode == other.inode && born == other.born && generation == other.generation;
  }
  // A time in the future that the file has had all along does not count.
  bool was_written_after(const FileStamp& then) const { return changed != then.changed && written > then.changed; }
  // Saves or loads the numbers that is_same_file() compares.
  void saves_identity(SavedState& saved) { saved.numbers(inode, born, generation); }

  std::uint64_t inode = 0;
  std::uint64_t born = 0;        // 0 if the file system does not tell
  std::uint64_t generation = 0;  // likewise
  std::uint64_t changed = 0;     // by a write or a rename, for example
  std::uint64_t size = 0;
  std::uint64_t written = 0;  // not saved
};

// Returns the absolute path without symbolic links, dots and a final slash. The file need not exist.
std::filesystem::path real_path(const std::filesystem::path& path);

// The stamp of the file that the path leads to. It is empty if there is none.
FileStamp stamp_of_target(const std::filesystem::path& path);

// Whether a loaded state or row has more bytes. Earlier releases saved less.
bool has_more(const SavedState& saved);

}  // namespace penstock::detail
