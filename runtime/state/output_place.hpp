// Recognises an output file after a restart.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/files/file_identity.hpp"

namespace penstock::detail {

// The location and identity of an output file at a snapshot. A restart may cut back only this file, or its copy in a
// copy of the whole job. Any other file might belong to somebody else.
struct OutputPlace {
  static OutputPlace of(const std::string& path, const std::string& state_file);

  // Loads nothing from the state of an earlier release.
  void saves(SavedState& saved);
  bool is_known() const { return !path.empty(); }
  // Returns whether `now` is this file, or stands where this file stood.
  bool leads_to(const OutputPlace& now) const;
  // Returns whether `now` was copied together with the state file. If the original exists, the bytes from `offset` on
  // are compared. Otherwise `now` must have the same path, or the bytes before `offset` must have been recognised.
  bool was_copied_to(const OutputPlace& now, std::uint64_t offset, bool is_recognised) const;

  // The path has no symbolic links.
  std::string path;
  // This path is relative to the folder of the state file.
  std::string from_state;
  FileStamp file;
  FileStamp state;
};

}  // namespace penstock::detail
