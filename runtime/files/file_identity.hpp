// Tells whether two paths lead to the same file, and whether a file is still the one that was seen before. A path alone
// cannot tell: "a.csv" and "./a.csv" are one file, while "app.log" is another file after each rotation. The sources and
// sinks of files use the metadata here to notice that a file was renamed, replaced or rewritten.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>

namespace penstock::detail {

// The metadata of a file at one moment. It tells a file from an earlier one with the same name, and from its own
// earlier content. The inode number alone does not, because it is reused.
struct FileStamp {
  // Returns nothing if the file does not exist. Does not follow a symbolic link.
  static std::optional<FileStamp> of(const std::filesystem::path& path);
  // These two functions leave `generation` at 0. If they return nothing, errno has the reason. of_regular() sets it to
  // ENOENT for a folder or a pipe.
  static std::optional<FileStamp> of_regular(const std::string& path);
  static std::optional<FileStamp> of_open(int descriptor);

  // Returns an id that is unique on this machine as long as the file exists or is open.
  std::pair<std::uint64_t, std::uint64_t> id() const { return {device, inode}; }
  // Whether both stamps have the same version of the content. The answer holds across renames, restarts and machines.
  bool operator==(const FileStamp& other) const {
    return inode == other.inode && size == other.size && modified == other.modified;
  }
  // Whether both stamps are of the same file, even if it was renamed or written in between.
  bool is_same_file(const FileStamp& other) const {
    return inode == other.inode && born == other.born && generation == other.generation;
  }
  // Whether the content was written after the stamp `then` was taken. A time in the future that the file has had all
  // along does not count.
  bool was_written_after(const FileStamp& then) const {
    return changed != then.changed && static_cast<std::uint64_t>(modified) > then.changed;
  }
  // Saves or loads the numbers that is_same_file() compares. `saved` is a SavedState, which this layer does not know.
  void saves_identity(auto& saved) { saved.numbers(inode, born, generation); }

  std::uint64_t inode = 0;
  std::uint64_t born = 0;        // the time of creation, or 0 if the file system does not tell it
  std::uint64_t generation = 0;  // changes when the inode is reused; 0 if it is not known
  std::uint64_t changed = 0;     // the time of the last change, such as a write or a rename
  std::uint64_t size = 0;
  std::int64_t modified = 0;  // in nanoseconds since 1970, like the other times
  std::uint64_t device = 0;
  std::uint16_t mode = 0;
  bool deleted = false;
  bool has_hard_links = false;
  // Whether the last part of the path was a symbolic link. Only of_regular() and FollowedFile::open() set it.
  bool is_behind_link = false;
  std::string etag = {};  // Only an object has one: see stamp_of_object().
};

// Returns a checksum that stands for all bytes of an object.
std::uint64_t checksum_of_etag(const FileStamp& object);

// Returns FileStamp::generation of an open file, or 0 if the file system does not tell it.
std::uint64_t generation_of_open(int descriptor);

// Returns the absolute path without symbolic links, dots and a final slash. The file need not exist. The path of an
// object stays as it is.
std::filesystem::path real_path(const std::filesystem::path& path);

// Returns the stamp of the file that the path leads to, after symbolic links. The stamp is empty if there is no such
// file.
FileStamp stamp_of_target(const std::filesystem::path& path);

}  // namespace penstock::detail
