// With the option tail, a source follows a log like `tail -F`. When the log is rotated (app.log becomes app.log.1, and
// a new app.log begins), the source must finish the old file before it reads the new one. Tail does that, and reports
// the lines that a rotation has made it lose. It does not wait for new lines: tail_input.cpp calls it, and does the
// waiting.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <exception>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "runtime/sources/inputs/saved_files.hpp"
#include "runtime/sources/tail/rotations.hpp"
#include "runtime/sources/text/file_content.hpp"

namespace penstock::detail {

// Keeps the files of one log open, each with its own parser. A file is first *waiting* while older files are read, then
// it is the *current* one, and then it is *rotated*. A rotated file is still read, because some writers may not have
// switched to the new file yet.
//
// Call next() until it finds nothing, then read(). Not thread-safe.
class Tail {
 public:
  static constexpr std::size_t kMaxWaiting = 64;  // open files; Rotations keeps only the names of further ones
  static constexpr std::size_t kMaxRotated = 4;   // with more, the one that was quiet longest is closed
  // A rotated file that was deleted is closed after this time without new bytes, to free its disk space.
  static constexpr Duration kKeepDeleted = std::chrono::seconds{5};
  // The next file becomes current when the current one has been quiet for the poll interval or for this time, whichever
  // is shorter.
  static constexpr Duration kLongestQuiet = std::chrono::seconds{1};
  // After this time, the next file gets its turn even if the current one is still written.
  static constexpr Duration kLongestHandover = std::chrono::seconds{5};

  // Opens the file if it exists. Errors are left to next(). `setup` must outlive the tail.
  explicit Tail(const FileSetup& setup);
  // Continues where an earlier run has stopped.
  Tail(const FileSetup& setup, LoadedFiles loaded);

  // Returns the next element, as FileContent::next() does. It also throws each error that does not end the tail:
  // Unavailable for lines that are lost, and FileError for a file that cannot be opened yet.
  Found next(void* element);
  // Returns the origin of lines that next() has returned. A file that is known to be rotated has no origins, because
  // its path may be that of a newer one.
  OriginId origin_of(OriginMaker::Unit unit, std::uint64_t line, std::uint64_t count) {
    const bool is_newest = current_ && current_->lines == lines_ && waiting_.empty();
    return is_newest ? lines_->origins().make(current_->file->path(), unit, line, count) : kUnknownOrigin;
  }
  // Tells the parser that no more bytes are available for now: see FileParser::pause(). Call it if read() had nothing
  // to do.
  void pause();

  // Reads one chunk or switches to the next file. If there is nothing to do, returns the longest time to wait for a
  // change. Throws Error if the newest file cannot be read.
  std::optional<Duration> read(TimePoint now);

  // Opens new files before they are deleted, and notes how long the files are. Call it regularly while lines are not
  // taken. Does not throw.
  void look();

  const ChangeWatch& watch() { return rotations_.watch(); }

  // Returns the rotated files and the current one, for a snapshot. Their positions do not fit the elements while
  // is_switching().
  std::vector<OpenFile> files() const;
  // Returns files(), followed by all files that wait for their turn.
  std::vector<OpenFile> all_files() const;
  // Whether next() still has the last lines of a file that read() has ended.
  bool is_switching() const { return is_switching_; }
  // Whether a newer file has lines, which wait until the rotated one is quiet.
  bool has_unread_files() const;
  // Returns a function that says whether next() has returned all elements that the files have now. The function may
  // still return false at the end of the input, so the caller also needs a test of whether the source has caught up.
  std::function<bool()> present_bytes() const;

 private:
  // One open file of the log.
  struct Part {
    std::shared_ptr<FollowedFile> file;
    std::shared_ptr<FileContent> lines = {};  // null while the file waits
    bool is_copy = false;                     // a rotation has copied the log to this file, which cannot grow
    bool needs_pause = false;                 // the file has got bytes since its parser was last told to pause
    TimePoint last_read = {};
    std::optional<TimePoint> at_end = {};  // the time of the last read, if that found nothing
  };

  void watch_files();
  void check_sizes();
  bool read_rotated(TimePoint now);
  bool read_current(TimePoint now);
  bool append(Part& part, std::string_view bytes, TimePoint now);
  void continue_after_truncation(bool caught_up);
  std::optional<Duration> hand_over(TimePoint now);
  void begin_next();
  void end_lines(const Part& part);
  void report_gap(const std::string& text);

  const FileSetup& setup_;
  const Duration poll_interval_;
  Rotations rotations_;
  std::deque<Part> rotated_;
  std::optional<Part> current_;
  std::deque<Part> waiting_;
  std::shared_ptr<FileContent> lines_;  // has the lines for next()
  std::optional<TimePoint> handover_;   // since when a waiting file has content
  std::optional<FileStamp> skipped_;    // the file whose existing lines the option from_end has yet to skip
  // next() throws these errors about lost lines, one in each call.
  std::deque<std::exception_ptr> errors_;
  std::size_t missed_ = 0;     // files that could not be opened; next() reports them
  bool maybe_missed_ = false;  // files may have come and gone unnoticed; next() reports that
  std::string complaint_;      // why the file at the path cannot be opened
  bool complained_ = false;    // next() has thrown complaint_
  bool is_switching_ = false;
};

}  // namespace penstock::detail
