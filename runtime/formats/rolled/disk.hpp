// The system calls of rolled output. They throw Unavailable if waiting can help, as on a full disk, and otherwise Error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string_view>

namespace penstock::detail::rolling {

class DiskFile {
 public:
  enum class Mode : std::uint8_t { kRead, kCreate };

  DiskFile(std::filesystem::path path, Mode mode);
  ~DiskFile();
  DiskFile(const DiskFile&) = delete;
  DiskFile& operator=(const DiskFile&) = delete;

  // After an error, the next call writes at the same offset.
  void append(std::string_view bytes);
  void read(std::uint64_t offset, void* to, std::size_t size) const;
  void sync() const;
  void check_not_deleted() const;
  const std::filesystem::path& path() const { return path_; }

 private:
  const std::filesystem::path path_;
  const int file_;
  std::uint64_t size_ = 0;
};

// Also creates its parents, and makes the new entries durable.
void make_folder(const std::filesystem::path& path);
// Creates a file and its folder.
std::unique_ptr<DiskFile> create_in_folder(const std::filesystem::path& path);
bool is_taken(const std::filesystem::path& path);

enum class Moved : std::uint8_t { kDone, kSourceIsMissing, kNameIsTaken };
// Renames a file atomically, and creates the folder of `to`.
Moved move_file(const std::filesystem::path& from, const std::filesystem::path& to, bool replaces);

}  // namespace penstock::detail::rolling
