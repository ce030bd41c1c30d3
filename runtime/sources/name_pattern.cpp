#include "runtime/sources/name_pattern.hpp"

#include <fnmatch.h>

#include <system_error>

#include "runtime/state/file_identity.hpp"

namespace penstock::detail {

NamePattern::NamePattern(const std::filesystem::path& pattern) : folder(pattern) {
  const auto has_wildcard = [this] { return folder.native().find_first_of("*?") != std::string::npos; };
  std::error_code missing;
  if (std::filesystem::is_directory(pattern, missing) || (missing && !has_wildcard())) {
    parts = {"*"};
    return;
  }
  do {
    parts.insert(parts.begin(), folder.filename());
    folder = folder.has_parent_path() ? folder.parent_path() : ".";
  } while (has_wildcard());
}

bool NamePattern::finds(const std::filesystem::path& file) const {
  const auto is_found_as = [this](std::filesystem::path path) {
    for (auto part = parts.rbegin(); part != parts.rend(); ++part, path = path.parent_path()) {
      if (::fnmatch(part->c_str(), path.filename().c_str(), FNM_PERIOD) != 0) return false;
    }
    return real_path(path) == real_path(folder);
  };
  // The file itself, or a folder that a wildcard stands for, may be a symbolic link.
  std::error_code ignored;
  const std::filesystem::path absolute = std::filesystem::absolute(file, ignored).lexically_normal();
  return is_found_as(real_path(file)) || is_found_as(absolute.has_filename() ? absolute : absolute.parent_path());
}

}  // namespace penstock::detail
