// Saves how far a source has read one file or one log, and finds these files again after a restart, even if they were
// rotated in between. The sources of folders use FilePositions instead.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/files/followed_file.hpp"
#include "runtime/sources/content_digest.hpp"
#include "runtime/sources/text/file_content.hpp"

namespace penstock::detail {

// A file with the state of its parsing.
struct OpenFile {
  std::shared_ptr<FollowedFile> file;
  std::shared_ptr<FileContent> content = {};  // null if nothing of it has been read
};

// Saves the positions in the files. The last file is the current one. The others were rotated, and may still get lines.
// `digest` is null unless the records are in a total.
void save_files(SavedState& saved, const FileSetup& setup, const std::vector<OpenFile>& files,
                ContentDigest* digest = nullptr);

// The files that load_files() has found again, each moved to its saved position.
struct LoadedFiles {
  std::vector<OpenFile> rotated;
  OpenFile current;  // empty if there was no file
  // The files that the path has led to since then, oldest first. The last one is there now, if any is.
  std::vector<std::shared_ptr<FollowedFile>> later;
};

// Throws Error if the current file is gone, shorter or changed, or if a later one would be skipped. `setup` must
// outlive the result.
LoadedFiles load_files(SavedState& saved, const FileSetup& setup);

// Loads the state of save_files() for a source whose path has become a folder or a pattern. Throws Error if that state
// has a file.
void load_no_files(SavedState& saved);

}  // namespace penstock::detail
