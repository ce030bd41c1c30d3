// Recognises a file in which somebody has corrected a bad record. Reading it again would repeat its other records.
#pragma once

#include <cstdint>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/files/followed_file.hpp"

namespace penstock::detail {

// Remembers how one file looked when its first record failed. It is a part of the saved position of that file. Not
// thread-safe. The functions throw FileError.
class BadRecords {
 public:
  // Notes a bad record. `is_handled` says that the error policy skips the record or makes it a dead letter.
  void add(const FollowedFile& file, bool is_handled);
  bool is_empty() const { return checked_bytes_ == 0; }
  // The number of bad records that no policy has handled.
  std::uint64_t raised() const { return raised_; }

  // Whether the file has changed within the bytes that it had at the first bad record. A correction often keeps its
  // size.
  bool has_changed(const FollowedFile& file) const;
  // Whether a file that has changed is a correction of the old one. A job that handles bad records may get new data
  // under an old name, so its file must still have half of a sample of the old lines.
  bool is_corrected_in(const FollowedFile& file) const;

  // Saves nothing for a file without bad records, unless `is_followed` says that more follows in the saved row.
  void saves(SavedState& saved, bool is_followed);

 private:
  std::uint64_t raised_ = 0;
  std::uint64_t checked_bytes_ = 0;  // 0 without bad records
  std::uint64_t checksum_ = 0;
  std::vector<std::uint64_t> lines_;  // checksums of some lines near the start
};

}  // namespace penstock::detail
