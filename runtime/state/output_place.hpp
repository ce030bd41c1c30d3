// After a restart, a file sink cuts its file back to the length that the last snapshot has recorded. That would destroy
// data if its path now led to another file, for example because the program runs in another working folder. So
// OutputPosition saves an OutputPlace with each snapshot, and compares it with the file that it finds.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/files/file_identity.hpp"

namespace penstock {
class SavedState;
}

namespace penstock::detail {

// The location and identity of an output file at a snapshot. A restart may cut back only this file, or its copy in a
// copy of the whole job. Any other file might belong to somebody else.
struct OutputPlace {
  static OutputPlace of(const std::string& path, const std::string& state_file);

  // Saves or loads the members. The state of an earlier release lacks them, and is_known() is then false.
  void saves(SavedState& saved);
  bool is_known() const { return !path.empty(); }
  // Returns whether `now` is this file, or stands where this file stood.
  bool leads_to(const OutputPlace& now) const;
  // Returns whether `now` is a copy of this file that was made together with a copy of the state file. If the original
  // still exists, both are compared from `offset` on. Otherwise `now` must have the same path, or `is_recognised` must
  // be true, which says that the caller has recognised the bytes before `offset`.
  bool was_copied_to(const OutputPlace& now, std::uint64_t offset, bool is_recognised) const;

  // The path has no symbolic links.
  std::string path;
  // This path is relative to the folder of the state file.
  std::string from_state;
  // These identify the output file and the state file.
  FileStamp file;
  FileStamp state;
};

}  // namespace penstock::detail
