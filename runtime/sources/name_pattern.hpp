// The pattern of filenames(), split into a folder and the names below it.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace penstock::detail {

struct NamePattern {
  // A pattern that names a folder stands for all files in it. So does a missing path without wildcards.
  explicit NamePattern(const std::filesystem::path& pattern);

  // Whether filenames() would emit this file under some path. It need not exist.
  bool finds(const std::filesystem::path& file) const;

  std::filesystem::path folder;  // the last one before the wildcards
  std::vector<std::string> parts;
};

}  // namespace penstock::detail
