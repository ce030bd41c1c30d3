// Where an output file was at a snapshot. A restart may cut back only this file, or its copy in a copy of the whole job.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/files/file_identity.hpp"

namespace penstock::detail {

struct OutputPlace {
  static OutputPlace of(const std::string& path, const std::string& state_file);

  // Loads nothing from the state of an earlier release.
  void saves(SavedState& saved);
  bool is_known() const { return !path.empty(); }
  // Whether `now` is this file, or stands where this file stood.
  bool leads_to(const OutputPlace& now) const;
  // Whether `now` was copied together with the state file. Compares the bytes from `offset` on if the original exists.
  // Otherwise it must have the same path, or the bytes before `offset` must have been recognised.
  bool was_copied_to(const OutputPlace& now, std::uint64_t offset, bool is_recognised) const;

  std::string path;        // without symbolic links
  std::string from_state;  // relative to the folder of the state file
  FileStamp file;
  FileStamp state;
};

}  // namespace penstock::detail
