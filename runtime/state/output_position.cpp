#include "runtime/state/output_position.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "penstock/detail/graph/input_end.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/state/lease.hpp"
#include "runtime/state/state_work.hpp"

namespace penstock::detail {
namespace {

constexpr std::uint64_t kOutputSampleBytes = 256;

}  // namespace

std::shared_ptr<OutputPosition> OutputPosition::join(StateWork& work, const std::shared_ptr<DiskFile>& file,
                                                     const std::string& path) {
  const struct stat status = file->status();
  auto& known = (*work.shared)["output " + std::to_string(status.st_dev) + " " + std::to_string(status.st_ino)];
  if (!known) known = std::make_shared<OutputPosition>(file, path, work.form);
  auto ledger = std::static_pointer_cast<OutputPosition>(known);
  const bool writes_at_end = gets_results_at_end(work.node);
  const MutexLock lock(ledger->mutex_);
  ledger->waits_for_lines_ = ledger->waits_for_lines_ && writes_at_end;
  ++ledger->sinks_;
  return ledger;
}

OutputPosition::OutputPosition(std::shared_ptr<DiskFile> file, std::string path, const NodeForm& form)
    : path_(std::move(path)),
      absolute_(std::filesystem::absolute(path_)),
      place_(OutputPlace::of(path_, form.state_file)),
      lease_(form.lease),
      file_(std::move(file)) {
  try {
    reader_.emplace(path_, O_RDONLY);
  } catch (const DiskError& error) {
    if (!error.is_denial() && error.code() != ENOENT) throw;
  }
}

OutputPosition::~OutputPosition() {
  if (owed_lines_ > 0) {
    log(LogLevel::kWarning, "persist",
        "the restart has cut '" + path_ + "' back to its snapshot, and " + std::to_string(owed_lines_) +
            " of these lines were not written again. They are lost if their input is gone. Otherwise the next run "
            "writes them");
  }
}

void OutputPosition::write(std::string_view bytes, std::int64_t last_barrier) {
  if (lease_ && !lease_->wait()) return;  // the copy that has taken over writes these lines
  const MutexLock lock(mutex_);
  if (!bytes.empty()) roll_back_locked();
  write_all(bytes);
  for (auto barrier = barriers_.upper_bound(last_barrier); barrier != barriers_.end(); ++barrier)
    barrier->second.rest += bytes;
}

void OutputPosition::write_all(std::string_view bytes) {
  std::string_view rest = bytes;
  try {
    file_->write(rest);
  } catch (const DiskError&) {
    take_back(bytes.size() - rest.size());
    throw;
  }
  if (owed_lines_ > 0) owed_lines_ -= std::min<std::uint64_t>(owed_lines_, std::ranges::count(bytes, '\n'));
}

void OutputPosition::take_back(std::size_t bytes) {
  try {
    if (bytes > 0) file_->truncate(size() - bytes);
  } catch (const DiskError& error) {
    damage_ = error.what();
  }
}

void OutputPosition::Saved::saves(SavedState& saved) {
  saved.text(path);
  saved.numbers(barrier.length);
  saved.text(barrier.end);
  saved.text(barrier.rest);
  place.saves(saved);
}

void OutputPosition::save(SavedState& saved) {
  const MutexLock lock(mutex_);
  const auto [entry, is_first] = barriers_.try_emplace(saved.work().barrier);
  AtBarrier& barrier = entry->second;
  if (is_first) {
    barrier.length = loaded_.sinks > 0 ? loaded_.length : size();
    barrier.end = bytes_before(barrier.length);
    barrier.rest = loaded_.rest;
  }
  Saved{path_, barrier, place_}.saves(saved);
  saved.work().changes->position = path_ + ", byte " + std::to_string(barrier.length + barrier.rest.size());
  saved.before_commit([self = shared_from_this()] { self->sync(); });
  if (++barrier.sinks == sinks_)
    barriers_.erase(barriers_.begin(), std::next(entry));  // an error may have left earlier ones
}

bool OutputPosition::is_state_of(std::string_view state, const std::string& path, StateWork work) {
  Decoder in(state);
  work.in = &in;
  SavedState saved(work);
  Saved then;
  try {
    then.saves(saved);
  } catch (const Error&) {
    return false;
  }
  const OutputPlace now = OutputPlace::of(path, work.form.state_file);
  if (then.place.is_known()) return then.place.leads_to(now);
  // An earlier release has saved only the spelling. If the job has moved since then, load() compares the content.
  const std::filesystem::path before = real_path(then.path);
  return before == now.path || (before.filename() == real_path(path).filename() && now.file.size > 0);
}

// Whether the bytes after the saved length are from this job. The bytes before it have been compared.
bool OutputPosition::has_written_it(const Saved& then) const {
  // Other files may begin with the same header.
  const bool is_recognised = then.barrier.length > kOutputSampleBytes || std::ranges::count(then.barrier.end, '\n') > 1;
  if (then.place.is_known()) {
    return then.place.file.is_same_file(place_.file) ||
           then.place.was_copied_to(place_, then.barrier.length, is_recognised) ||
           (is_recognised && then.place.path == place_.path);
  }
  // For the state of an earlier release, only the times can show that another working folder has a foreign file.
  return is_recognised || !place_.from_state.starts_with("..") || place_.file.changed >= place_.state.born;
}

bool OutputPosition::load(SavedState& saved) {
  Saved then;
  then.saves(saved);
  const std::string& path = then.path;
  AtBarrier& barrier = then.barrier;
  const bool is_meant =
      path == path_ || then.place.leads_to(place_) || (!then.place.is_known() && real_path(path) == place_.path);
  if (!is_meant && barrier.length == 0 && barrier.rest.empty()) return false;
  if (size() < barrier.length) {
    throw Error("its file '" + std::filesystem::absolute(path_).string() + "' " +
                (size() == 0 ? "was missing or empty" : "has " + std::to_string(size()) + " bytes") +
                ", but the snapshot has recorded " + std::to_string(barrier.length) +
                " bytes. Put the whole file back");
  }
  if (reader_ && !bytes_before(barrier.length).ends_with(barrier.end))
    throw Error("its file '" + path_ + "' is not the one that it has written, '" + path + "'. Put that file back");
  if (size() > barrier.length && !has_written_it(then)) {
    throw Error("its file '" + place_.path + "' is not the one that it has written" +
                (then.place.is_known() && then.place.path != place_.path ? ", '" + then.place.path + "'" : "") +
                ". Start the program with that file, in its old working folder. If this file is a copy of it, shorten "
                "the copy to " +
                std::to_string(barrier.length) + " bytes");
  }
  const MutexLock lock(mutex_);
  if (loaded_.sinks == 0 || barrier.rest.size() > loaded_.rest.size()) loaded_ = std::move(barrier);
  loaded_.sinks = 1;
  if (!waits_for_lines_) saved.work().when_accepted = [self = shared_from_this()] { self->roll_back(); };
  return true;
}

bool OutputPosition::truncate_later(std::string start) {
  const MutexLock lock(mutex_);
  if (loaded_.sinks == 0 && waits_for_lines_) loaded_ = {.rest = std::move(start), .sinks = 1};
  return loaded_.sinks > 0;
}

void OutputPosition::roll_back() {
  if (const MutexLock lock(mutex_); loaded_.sinks == 0) return;
  if (lease_ && !lease_->wait()) throw Error(lease_->loss());
  const MutexLock lock(mutex_);
  roll_back_locked();
}

void OutputPosition::roll_back_locked() {
  if (loaded_.sinks == 0) return;
  if (!waits_for_lines_) owed_lines_ = lines_after(loaded_.length);
  if (size() > loaded_.length) file_->truncate(loaded_.length);
  write_all(loaded_.rest);
  loaded_ = {};
}

std::string OutputPosition::bytes_before(std::uint64_t length) const {
  std::string bytes(std::min(length, kOutputSampleBytes), '\0');
  return reader_ && reader_->read_at(length - bytes.size(), bytes).size() == bytes.size() ? bytes : "";
}

std::uint64_t OutputPosition::lines_after(std::uint64_t length) const {
  std::ptrdiff_t lines = 0;
  if (reader_) reader_->read_from(length, [&](std::string_view piece) { lines += std::ranges::count(piece, '\n'); });
  return static_cast<std::uint64_t>(lines);
}

void OutputPosition::sync() {
  if (file_->is_deleted_or_replaced(absolute_))
    throw Unavailable("the output file '" + path_ + "' was deleted or replaced");
  try {
    file_->sync();
    if (!std::exchange(is_folder_synced_, true)) sync_folder_of(path_);
  } catch (const DiskError& error) {
    const MutexLock lock(mutex_);
    damage_ = error.what();
  }
  const MutexLock lock(mutex_);
  if (!damage_.empty()) throw Unavailable(damage_ + ". Restart the program to continue from the last snapshot");
}

}  // namespace penstock::detail
