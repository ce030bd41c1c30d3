// A *bad record* is one that cannot be read, such as a CSV row with text in a column of numbers. A user may correct it
// in place and restart the job. The source of a folder must not take that file for a new one, because it would emit all
// its good records again. FilePositions uses this class to recognise such a correction.
#pragma once

#include <cstdint>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/files/input_file.hpp"

namespace penstock::detail {

// Remembers how one file looked when its first record failed. It is a part of the saved position of that file. Not
// thread-safe. The functions throw FileError.
class BadRecords {
 public:
  // Notes a bad record. `is_handled` says that the error policy skips the record or makes it a dead letter.
  void add(const InputFile& file, bool is_handled);
  bool is_empty() const { return checked_bytes_ == 0; }
  // Returns the number of bad records that were raised as errors, because no policy has handled them.
  std::uint64_t raised() const { return raised_; }

  // Whether the file has changed within the bytes that it had at the first bad record. A correction often keeps its
  // size.
  bool has_changed(const InputFile& file) const;
  // Whether a file that has changed is a correction of the old one, rather than new data under the old name. After a
  // raised error, it always counts as a correction. If a policy has handled all bad records, it counts only if it still
  // has at least half of some sampled old lines.
  bool is_corrected_in(const InputFile& file) const;

  // Saves or loads this object within the saved row of its file. It saves nothing for a file without bad records,
  // unless `is_followed` says that more fields follow in that row.
  void saves(SavedState& saved, bool is_followed);

 private:
  std::uint64_t raised_ = 0;
  // checksum_ covers this many bytes at the start of the file.
  std::uint64_t checked_bytes_ = 0;  // 0 without bad records
  std::uint64_t checksum_ = 0;
  std::vector<std::uint64_t> lines_;  // checksums of some lines near the start
};

}  // namespace penstock::detail
