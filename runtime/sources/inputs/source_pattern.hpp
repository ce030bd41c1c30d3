// The path of a source of lines or records can name one file ("app.log"), a folder ("in/") or a pattern ("in/*.csv").
// These functions decide which it is, from the path, the options and the files that exist now. FileSource chooses its
// way of reading by the answer.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

#include "penstock/detail/sources/file_source.hpp"
#include "runtime/files/file_pattern.hpp"
#include "runtime/files/open_object.hpp"

namespace penstock::detail {

// Returns whether the path of the source stands for a folder or a pattern at the moment.
//
// An existing path does so only if it is a folder, and never with the option tail: a tail waits until a file replaces
// the folder. For a missing path, the spelling and the option watch decide. With tail or from_end, only * and ? make a
// pattern, because the source may be waiting for a file that has brackets in its name. Objects are always read like
// the files of a folder.
inline bool means_many_files(const FileSetup& setup) {
  if (is_object_path(setup.path)) return true;
  std::error_code missing;
  const auto status = std::filesystem::status(setup.path, missing);
  if (!missing || setup.path.empty() || setup.path == "-") return !setup.tail && std::filesystem::is_directory(status);
  if (setup.tail || setup.from_end) return setup.path.find_first_of("*?") != std::string::npos;
  return setup.watch || setup.path.ends_with('/') || has_wildcards(setup.path);
}

// Returns the pattern that matches the files of the source. Throws Error if the path is an invalid pattern.
inline FilePattern pattern_of(const FileSetup& setup) {
  using enum FilePattern::Content;
  const FilePattern::Content content = setup.make_reader ? kColumns : setup.has_records ? kRecords : kLines;
  return {setup.path, !means_many_files(setup), content, setup.subject()};
}

inline ObjectReader object_reader_of(const FileSetup& setup) {
  return setup.watch ? ObjectReader::kWatchingSource : ObjectReader::kSource;
}

}  // namespace penstock::detail
