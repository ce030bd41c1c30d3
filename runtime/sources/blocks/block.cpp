// Describes the range of a file that a worker should read, and lets the worker check that it sees the same file.
#include "runtime/sources/blocks/block.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <system_error>
#include <utility>

#include "runtime/files/followed_file.hpp"
#include "runtime/files/open_object.hpp"

namespace penstock::detail {
namespace {

// Returns an id that is equal only for processes on the same running kernel, or an empty text if it is unknown.
const std::string& kernel_of_machine() {
  static const std::string id = [] {
    std::string line;
    std::getline(std::ifstream("/proc/sys/kernel/random/boot_id"), line);
    return line;
  }();
  return id;
}

}  // namespace

// glibc returns free memory to the kernel, and each page then costs a fault again. But it raises its threshold for that
// to suit the largest allocation that was freed. So this function allocates and frees one large piece. Unlike
// mallopt(), that leaves the program's own settings alone.
void keep_memory_of_blocks() {
  static std::once_flag once;
  std::call_once(once, [] {
    void* volatile const memory = std::malloc(kMostResultBytesOfBlock / 2);
    std::free(memory);
  });
}

Split Split::before_position(const InputFile& file, std::uint64_t offset) {
  return {.path = file.path(),
          .version = file.status_now(),
          .first = offset,
          .count = file.position() - offset,
          .kernel = kernel_of_machine(),
          .last_bytes = file.last_bytes()};
}

// On the source's machine, the same inode is enough, even if the file has grown: no other file can have that inode
// while the source keeps the file open. Elsewhere, the whole stamp must be equal. A network file system has another
// device number on each machine, but a copy of the file hardly ever has the same inode and time.
std::shared_ptr<InputFile> Split::open(const std::string& folder) const {
  if (is_object_path(path)) return std::make_shared<OpenObject>(path, version, ObjectReader::kTask);
  const bool is_held_here = !kernel.empty() && kernel == kernel_of_machine();
  const auto is_same = [&](const FileStamp& now) {
    return now == version || (is_held_here && now.id() == version.id());
  };
  const std::string absolute = std::filesystem::path(folder) / path;
  try {
    if (const auto now = FileStamp::of_regular(absolute); !now || !is_same(*now)) return nullptr;
    auto file = FollowedFile::open(absolute, false, path);
    const bool ends_alike =
        last_bytes.empty() || file->bytes_at(first + count - last_bytes.size(), last_bytes.size()) == last_bytes;
    return is_same(file->status()) && ends_alike ? file : nullptr;
  } catch (const FileError&) {
    return nullptr;
  }
}

BlockHead BlockHead::of(std::vector<Split> splits, std::optional<std::string> notes) {
  keep_memory_of_blocks();
  std::error_code unknown;
  return {std::move(splits), std::move(notes), std::filesystem::current_path(unknown)};
}

}  // namespace penstock::detail
