// A whole file or a range of its records, which a worker reads with a FileReader.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>

#include "runtime/sources/folder/file_version.hpp"

namespace penstock::detail {

struct FilePiece {
  static constexpr std::uint64_t kAll = std::numeric_limits<std::uint64_t>::max();

  // Returns null unless this machine has the same file, or the piece has its content.
  std::shared_ptr<FollowedFile> open() const;

  std::string path;    // as the source has found it
  std::string folder;  // the working folder of the source
  FileVersion version;
  std::uint64_t first = 0;
  std::uint64_t records = kAll;
  std::optional<std::string> content;
};

}  // namespace penstock::detail
