// Reads a growing log across its rotations. It decides which of the open files to read next, when to switch to a newer
// one, and when to tell the user that lines were lost.
#include "runtime/sources/tail/tail.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/sources/tail/rotated_files.hpp"

namespace penstock::detail {

Tail::Tail(const FileSetup& setup)
    : setup_(setup), poll_interval_(setup.poll_interval), rotations_(setup.path, poll_interval_) {
  if (setup.from_end) skipped_ = FileStamp::of_regular(setup.path);
  look();
  try {
    if (!waiting_.empty()) begin_next();
  } catch (const Error&) {  // read() tries again and throws the error
    current_.reset();
  }
}

Tail::Tail(const FileSetup& setup, LoadedFiles loaded)
    : setup_(setup), poll_interval_(setup.poll_interval), rotations_(setup.path, poll_interval_) {
  for (auto& [file, content] : loaded.rotated) rotated_.push_back({std::move(file), std::move(content)});
  for (auto& file : loaded.later) waiting_.push_back({std::move(file)});
  if (loaded.current.file) {
    current_ = Part{loaded.current.file, loaded.current.content};
    rotations_.continue_after(waiting_.empty() ? current_->file : waiting_.back().file);
  }
  look();
  watch_files();
}

std::vector<OpenFile> Tail::files() const {
  std::vector<OpenFile> files;
  if (!current_ && waiting_.empty()) return files;
  for (const Part& part : rotated_) files.push_back({part.file, part.lines});
  const Part& next = current_ ? *current_ : waiting_.front();
  files.push_back({next.file, next.lines});
  return files;
}

std::vector<OpenFile> Tail::all_files() const {
  std::vector<OpenFile> all = files();
  // Without a current file, files() already has the first waiting one.
  for (std::size_t i = current_ ? 0 : 1; i < waiting_.size(); ++i) all.push_back({waiting_[i].file});
  return all;
}

// Files are read in their order, so only the newest one matters.
std::function<bool()> Tail::present_bytes() const {
  const Part* const newest = !waiting_.empty() ? &waiting_.back() : current_ ? &*current_ : nullptr;
  if (newest == nullptr) return [] { return false; };
  return [this, file = newest->file, size = std::max(newest->file->status().size, newest->file->position())] {
    // The bytes are emitted once the tail has moved past that file, or has parsed it up to its noted size.
    if (!current_ || is_switching_ || std::ranges::find(waiting_, file, &Part::file) != waiting_.end()) return false;
    return current_->file != file || current_->lines->bookmark(file->position()).offset >= size;
  };
}

bool Tail::has_unread_files() const {
  return std::ranges::any_of(waiting_, [](const Part& part) { return part.file->status().size > 0; });
}

Found Tail::next(void* element) {
  // Errors come before further lines. Each call throws one of them.
  if (missed_ > 0) {
    report_gap("lost the lines of " + std::to_string(missed_) + (missed_ == 1 ? " file that was" : " files that were") +
               " deleted, moved to another folder or unreadable after a rotation; keep rotated files longer");
    missed_ = 0;
  }
  if (std::exchange(maybe_missed_, false)) {
    report_gap("may have lost lines, because it cannot tell how often the file was rotated; keep rotated files longer");
  }
  if (!errors_.empty()) {
    const std::exception_ptr error = errors_.front();
    errors_.pop_front();
    std::rethrow_exception(error);
  }
  if (!complaint_.empty() && !std::exchange(complained_, true)) throw FileError(complaint_);
  const Found found = lines_ ? lines_->next(element) : Found();
  // A switch is over when the ended file has no lines left.
  is_switching_ = is_switching_ && found;
  return found;
}

void Tail::pause() {
  if (!current_) return;
  lines_ = current_->lines;
  lines_->pause();
}

std::optional<Duration> Tail::read(TimePoint now) {
  lines_.reset();
  look();
  // Older lines come first: those of rotated files, then those of the current file, and then the next file begins.
  if (read_rotated(now)) return std::nullopt;
  if (current_) return read_current(now) ? std::nullopt : hand_over(now);
  if (waiting_.empty()) return poll_interval_;
  begin_next();
  return std::nullopt;
}

void Tail::look() {
  auto update = rotations_.update(kMaxWaiting - std::min(kMaxWaiting, waiting_.size()));
  for (auto& file : update.files) waiting_.push_back({std::move(file)});
  if (!update.files.empty()) watch_files();
  missed_ += update.missed;
  maybe_missed_ = maybe_missed_ || update.maybe_missed;
  if (update.complaint != complaint_) complained_ = false;
  complaint_ = std::move(update.complaint);
  check_sizes();
}

// Tells the watch which files are open, so that a write to any of them ends the wait for changes.
void Tail::watch_files() {
  std::vector<int> files;
  for (const auto& part : rotated_) files.push_back(part.file->handle());
  for (const auto& part : waiting_) files.push_back(part.file->handle());
  if (current_) files.push_back(current_->file->handle());
  rotations_.watch().note_files(files);
}

// Notes the sizes of the files, so that a later truncation shows how many bytes were lost.
void Tail::check_sizes() {
  const auto check = [](const Part& part) {
    try {
      return part.file->check();
    } catch (const Error&) {
      return false;  // read_current() gets the error again
    }
  };
  if (current_) check(*current_);
  for (const auto& part : waiting_) check(part);
}

// Reads the rotated files, and closes those that have expired. Returns whether next() may have lines.
bool Tail::read_rotated(TimePoint now) {
  for (auto part = rotated_.begin(); part != rotated_.end(); ++part) {
    std::optional<std::string_view> bytes;
    try {
      bytes = part->file->read_checked();
    } catch (const Error&) {
      bytes.reset();  // the file was read to its end, and a network file system refuses a deleted file
    }
    // `bytes` has no value if the file was truncated or is unreadable, and is empty if the file has nothing new.
    if (bytes && append(*part, *bytes, now)) return true;
    if (bytes && std::exchange(part->needs_pause, false)) {
      lines_ = part->lines;
      lines_->pause();
      return true;
    }
    // Close the file if it is unusable, if it was deleted and stays quiet, or if too many rotated files are open.
    const bool expired = part->file->status().deleted && now - part->last_read >= kKeepDeleted;
    const bool evicted =
        rotated_.size() > kMaxRotated && part == std::ranges::min_element(rotated_, {}, &Part::last_read);
    if (bytes && !expired && !evicted) continue;
    end_lines(*part);
    rotated_.erase(part);
    watch_files();
    return true;
  }
  return false;
}

// Reads one chunk of the current file. Returns false at the end of a file that may still grow.
bool Tail::read_current(TimePoint now) {
  std::optional<std::string_view> bytes;
  try {
    bytes = current_->file->read_checked();
  } catch (const Error& error) {
    if (waiting_.empty()) throw;
    report_gap(std::string("may have lost the last lines of a rotated file: ") + error.what());
    is_switching_ = true;
    lines_ = current_->lines;
    lines_->flush();
    current_.reset();
    return true;
  }
  // There are three cases: the file was truncated (no value), it has new bytes, or the tail is at its end (empty).
  const auto at_end = std::exchange(current_->at_end, bytes && bytes->empty() ? std::optional(now) : std::nullopt);
  if (!bytes) {
    continue_after_truncation(at_end && now - *at_end <= poll_interval_ + kLongestQuiet);
  } else if (!append(*current_, *bytes, now)) {
    // At the end, release the bytes that wait to fill a block for a worker. A copy cannot grow, so it is finished.
    if (current_->lines->reads_ahead()) {
      lines_ = current_->lines;
      lines_->flush();
      return true;
    }
    if (!current_->is_copy) return false;
    end_lines(*current_);
    current_.reset();
  }
  return true;
}

// Gives the bytes to the parser of the file, and makes next() use that parser. Returns false if there are no bytes.
bool Tail::append(Part& part, std::string_view bytes, TimePoint now) {
  if (bytes.empty()) return false;
  part.lines->append(bytes);
  part.needs_pause = true;
  part.last_read = now;
  lines_ = part.lines;
  return true;
}

// Handles a rotation that copies the log and then truncates it. The unread lines are in the copy, if there is one. So
// the tail finishes the copy, reads any later copies, and then reads the log from its start. `caught_up` says that the
// tail was at the end of the file shortly before.
void Tail::continue_after_truncation(bool caught_up) {
  const auto file = current_->file;
  // Open the copies. The first one continues the truncated file, so the others are not used without it.
  std::vector<Part> parts;
  if (!current_->is_copy) {
    for (const auto& path : copies_of(rotations_.target(), *file)) {
      try {
        parts.push_back({.file = FollowedFile::open(path, false), .is_copy = true});
      } catch (const Error&) {
        ++missed_;
        if (parts.empty()) break;
      }
    }
  }
  // Report any loss. `saved` counts the bytes that were read or are in the copy. status() has the size before the
  // truncation.
  const std::uint64_t saved = std::max(file->position(), parts.empty() ? 0 : parts.front().file->status().size);
  if (file->status().size > saved) {
    report_gap("lost at least " + std::to_string(file->status().size - saved) +
               " bytes, because the file was truncated before they were read; rotate it by renaming it");
  } else if (parts.empty() && !caught_up && was_rotated(rotations_.target(), *file)) {
    report_gap("may have lost lines, because the file was truncated and its copy is unreadable; compress copies later");
  } else if (parts.empty()) {
    log(LogLevel::kWarning, "stream",
        setup_.subject() + ": the file was truncated; lines that were written just before may be lost");
  }
  // Move the first copy to the position that was reached. The log itself waits to be read again from its start.
  if (!current_->is_copy) {
    if (!parts.empty() && file->position() > 0) parts.front().file->go_to(file->position());
    for (auto& part : parts) {
      if (part.file->position() == 0) part.file->start_again();
    }
    file->start_again();
    waiting_.push_front({file});
  }
  // Without a copy, the old content ends here. Otherwise its parser continues in the first copy.
  if (parts.empty()) {
    end_lines(*current_);
    current_.reset();
    return;
  }
  waiting_.insert(waiting_.begin(), parts.begin() + 1, parts.end());
  current_->file = parts.front().file;
  current_->is_copy = true;
}

// Runs at the end of the current file. It either moves that file to rotated_, so that the next one can begin, or
// returns the time to wait. An empty new file is no reason to switch, because the writer may use the old file until it
// gets a signal. If several files with content are waiting, the tail is behind and switches at once.
std::optional<Duration> Tail::hand_over(TimePoint now) {
  const auto filled = std::ranges::count_if(waiting_, [](const Part& part) { return part.file->status().size > 0; });
  const bool behind = filled > 1 || waiting_.size() >= kMaxWaiting;
  if (filled == 0 && !behind) return poll_interval_;
  if (!handover_) handover_ = now;
  // Wait until the old file has been quiet for a while, and then end its last line. If it is still written after
  // kLongestHandover, switch anyway, but leave its last line open for the writer to finish.
  const TimePoint quiet = std::max(*handover_, current_->last_read) + std::min(poll_interval_, kLongestQuiet);
  if (behind || now >= quiet) {
    end_lines(*current_);
  } else if (now < *handover_ + kLongestHandover) {
    return quiet - now;
  }
  current_->last_read = now;
  rotated_.push_back(std::move(*current_));
  current_.reset();
  return std::nullopt;
}

// Makes the first waiting file the current one. It gets a new parser, unless it was read before.
void Tail::begin_next() {
  Part part = waiting_.front();
  const auto id = part.file->status().id();
  const auto known = std::ranges::find(rotated_, id, [](const Part& other) { return other.file->status().id(); });
  if (known != rotated_.end()) {  // a link was swapped back
    part = std::move(*known);
    rotated_.erase(known);
  } else {
    part.lines = std::make_shared<FileContent>(setup_);
    if (skipped_ && skipped_->id() == id) part.lines->skip_to(*part.file, skipped_->size);
  }
  waiting_.pop_front();
  current_ = std::move(part);
  skipped_.reset();
  handover_.reset();
}

// Makes next() return the remaining lines of a file, including an unfinished last one.
void Tail::end_lines(const Part& part) {
  is_switching_ = true;
  part.lines->end();
  lines_ = part.lines;
}

// Queues an error about lost lines, which next() throws.
void Tail::report_gap(const std::string& text) {
  errors_.push_back(std::make_exception_ptr(Unavailable(setup_.subject() + ": " + text)));
}

}  // namespace penstock::detail
