#include "runtime/sources/folder/file_piece.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <filesystem>
#include <utility>

namespace penstock::detail {

std::shared_ptr<FollowedFile> FilePiece::open() const {
  try {
    if (content) {
      const FollowedFile memory(path, ::memfd_create("penstock-piece", MFD_CLOEXEC));
      if (std::cmp_not_equal(::write(memory.handle(), content->data(), content->size()), version.size)) return nullptr;
      return FollowedFile::open("/proc/self/fd/" + std::to_string(memory.handle()), false, path);
    }
    const std::string absolute = std::filesystem::path(folder) / path;
    if (FileVersion::of(absolute) != version) return nullptr;
    auto file = FollowedFile::open(absolute, false, path);
    return FileVersion::of(*file) == version ? file : nullptr;
  } catch (const FileError&) {
    return nullptr;
  }
}

}  // namespace penstock::detail
