// Implements the option `truncate` of a file sink, which replaces the old content of its file. The old content is not
// removed when the file is opened, so that a job which fails does not destroy it.
//
// A finite job writes its lines to a draft, which is a second file beside the output. The draft replaces the file only
// if the input was complete.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "penstock/detail/files/end_of_input.hpp"
#include "penstock/detail/mutex.hpp"
#include "runtime/files/disk_file.hpp"

namespace penstock::detail {

// Output that may not replace a file gets this ending after the file's name. Sources of folders skip it.
inline constexpr const char* kIncompleteEnding = ".incomplete.part";
// Logs that the sink has left its output in a file with kIncompleteEnding, and why.
void warn_of_incomplete_output(const std::string& sink, InputEnd end, const std::string& incomplete_path);

// The pending removal of the old content of one file. It happens at most once. The sinks of one file share this object,
// so that none of them removes the lines of another. Thread-safe. The functions throw DiskError.
class Truncation {
 public:
  // Returns the pending truncation of the file, or else a new one if `is_wanted`. Otherwise, and for a file that is not
  // regular, it returns null.
  static std::shared_ptr<Truncation> of(const DiskFile& file, bool is_wanted);

  // Empties the file, unless the truncation was done or cancelled.
  void apply(const DiskFile& file);
  void cancel();
  // Empties the file at this path if its truncation waits, and no sink has a draft for it. It logs errors.
  static void apply_if_unwritten(const std::string& path);

  // Counts a sink that will call close_draft(), whether or not it opens the draft.
  void add_writer();

  // Opens the draft, which the first caller creates at the path `draft`. Returns null if the file has no old content to
  // protect, or the draft cannot be created.
  std::shared_ptr<DiskFile> open_draft(const DiskFile& file, const std::string& draft);
  // Call it once for each add_writer(). If all inputs were complete, the last call replaces the file's content with the
  // draft. Otherwise it leaves both files, and logs a warning.
  void close_draft(const DiskFile& file, InputEnd end, const std::string& sink);

 private:
  bool has_writers();
  bool rename_draft(const DiskFile& file, const DiskFile& draft) PENSTOCK_REQUIRES(mutex_);
  void publish_draft(const DiskFile& file) PENSTOCK_REQUIRES(mutex_);

  Mutex mutex_;
  // Whether the old content was removed, or the truncation was cancelled.
  bool is_over_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::string draft_ PENSTOCK_GUARDED_BY(mutex_);
  std::size_t writers_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  InputEnd worst_end_ PENSTOCK_GUARDED_BY(mutex_) = InputEnd::kComplete;
};

}  // namespace penstock::detail
