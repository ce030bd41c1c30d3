#include "runtime/sources/block.hpp"

#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

namespace penstock::detail {
namespace {

const std::string& kernel_of_machine() {
  static const std::string id = [] {
    std::string line;
    std::getline(std::ifstream("/proc/sys/kernel/random/boot_id"), line);
    return line;
  }();
  return id;
}

}  // namespace

FileRange FileRange::before_position(const FollowedFile& file, std::uint64_t offset) {
  const FileStatus status = file.status_now();
  std::error_code unknown;
  return {.path = std::filesystem::absolute(file.path(), unknown),
          .offset = offset,
          .size = file.position() - offset,
          .kernel = kernel_of_machine(),
          .device = status.id.first,
          .inode = status.id.second,
          .file_size = status.size,
          .modified = status.modified.count(),
          .last_bytes = file.last_bytes()};
}

// The source has the file open, so no other file of its machine has that inode. A network file system has another device
// number on each machine, but a copy of the file hardly ever has the same inode and time.
std::shared_ptr<FollowedFile> FileRange::open() const {
  const auto is_same = [this](const FileStatus& status) {
    const bool is_local = !kernel.empty() && kernel == kernel_of_machine() && status.id.first == device;
    return status.id.second == inode && (is_local || (status.size == file_size && status.modified.count() == modified));
  };
  try {
    if (const auto status = FileStatus::of(path); !status || !is_same(*status)) return nullptr;
    auto file = FollowedFile::open(path, false);
    file->go_to(offset + size);
    if (!is_same(file->status()) || file->status().size < offset + size || file->last_bytes() != last_bytes)
      return nullptr;
    file->go_to(offset);
    return file;
  } catch (const FileError&) {
    return nullptr;
  }
}

}  // namespace penstock::detail
