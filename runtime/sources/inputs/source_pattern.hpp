// Interprets the path of a source of lines or records as a single file, a folder or a pattern.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

#include "penstock/detail/sources/file_source.hpp"
#include "runtime/files/file_pattern.hpp"

namespace penstock::detail {

// Whether the path of the source is a folder or a pattern at the moment. A tail waits for a missing file, which may
// have brackets in its name. It also waits until a folder has become a file.
inline bool means_many_files(const FileSetup& setup) {
  std::error_code missing;
  const auto status = std::filesystem::status(setup.path, missing);
  if (!missing || setup.path.empty() || setup.path == "-") return !setup.tail && std::filesystem::is_directory(status);
  if (setup.tail || setup.from_end) return setup.path.find_first_of("*?") != std::string::npos;
  return setup.watch || setup.path.ends_with('/') || has_wildcards(setup.path);
}

// Throws Error if the path is an invalid pattern.
inline FilePattern pattern_of(const FileSetup& setup) {
  using enum FilePattern::Content;
  const FilePattern::Content content = setup.make_reader ? kColumns : setup.has_records ? kRecords : kLines;
  return {setup.path, !means_many_files(setup), content, setup.subject()};
}

}  // namespace penstock::detail
