#include "runtime/state/output_ledger.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/state/lease.hpp"
#include "runtime/state/state_work.hpp"

namespace penstock::detail {
namespace {

constexpr std::uint64_t kOutputSampleBytes = 256;

[[noreturn]] void throw_output_error(const char* what, const std::string& path) {
  const std::string reason = std::generic_category().message(errno);
  throw Unavailable("cannot " + std::string(what) + " '" + path + "': " + reason);
}

}  // namespace

bool is_deleted(int file) {
  struct stat status {};
  return ::fstat(file, &status) == 0 && status.st_nlink == 0;
}

bool is_deleted_or_replaced(int file, const std::string& path) {
  struct stat own {};
  struct stat named {};
  if (::fstat(file, &own) != 0) return errno == ESTALE;
  if (::stat(path.c_str(), &named) != 0) return own.st_nlink == 0;
  return named.st_dev != own.st_dev || named.st_ino != own.st_ino;
}

// EINVAL means that the file system has nothing to synchronise.
void sync_file(int file, const std::string& path) {
  if (::fsync(file) != 0 && errno != EINVAL) throw_output_error("synchronise", path);
}

// Some file systems cannot do that, and a program need not be allowed to read the folder.
void sync_folder(const std::filesystem::path& path) {
  const int folder = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (folder < 0) return;
  ::fsync(folder);
  ::close(folder);
}

void sync_folder_of(const std::string& path) { sync_folder(real_path(path).parent_path()); }

std::shared_ptr<OutputLedger> OutputLedger::join(StateWork& work, int file, const std::string& path) {
  struct stat status {};
  if (::fstat(file, &status) != 0) throw_output_error("look at", path);
  auto& known = (*work.shared)["output " + std::to_string(status.st_dev) + " " + std::to_string(status.st_ino)];
  if (!known) known = std::make_shared<OutputLedger>(file, path, work.form);
  auto ledger = std::static_pointer_cast<OutputLedger>(known);
  const MutexLock lock(ledger->mutex_);
  ++ledger->sinks_;
  return ledger;
}

OutputLedger::OutputLedger(int file, std::string path, const NodeForm& form)
    : path_(std::move(path)),
      absolute_(std::filesystem::absolute(path_)),
      place_(OutputPlace::of(path_, form.state_file)),
      lease_(form.lease),
      file_(::fcntl(file, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)),
      reader_(file_ < 0 ? -1 : ::open(path_.c_str(), O_RDONLY | O_CLOEXEC)) {
  if (file_ < 0) throw_output_error("open", path_);
}

OutputLedger::~OutputLedger() {
  if (owed_lines_ > 0) {
    log(LogLevel::kWarning, "persist",
        "the restart has cut '" + path_ + "' back to its snapshot, and " + std::to_string(owed_lines_) +
            " of these lines were not written again. They are lost if their input is gone. Otherwise the next run "
            "writes them");
  }
  ::close(file_);
  if (reader_ >= 0) ::close(reader_);
}

bool OutputLedger::write(std::string_view bytes, std::int64_t last_cut) {
  if (lease_ && !lease_->wait()) return true;  // the copy that has taken over writes these lines
  const MutexLock lock(mutex_);
  for (std::size_t written = 0; written < bytes.size();) {
    const auto wrote = ::write(file_, bytes.data() + written, bytes.size() - written);
    if (wrote > 0) written += static_cast<std::size_t>(wrote);
    if (wrote > 0 || (wrote < 0 && errno == EINTR)) continue;
    const int reason = errno;
    if (written > 0 && ::ftruncate(file_, static_cast<off_t>(size() - written)) != 0) return false;
    errno = reason;
    return false;
  }
  for (auto cut = cuts_.upper_bound(last_cut); cut != cuts_.end(); ++cut) cut->second.rest += bytes;
  if (owed_lines_ > 0) owed_lines_ -= std::min<std::uint64_t>(owed_lines_, std::ranges::count(bytes, '\n'));
  return true;
}

void OutputLedger::Saved::saves(SavedState& saved) {
  saved.text(path);
  saved.numbers(cut.length);
  saved.text(cut.end);
  saved.text(cut.rest);
  place.saves(saved);
}

void OutputLedger::save(SavedState& saved) {
  const MutexLock lock(mutex_);
  const auto [entry, is_first] = cuts_.try_emplace(saved.work().cut);
  AtCut& cut = entry->second;
  if (is_first) cut.end = bytes_before(cut.length = size());
  Saved{path_, cut, place_}.saves(saved);
  saved.work().changes->position = path_ + ", byte " + std::to_string(cut.length + cut.rest.size());
  saved.work().changes->before_commit = [self = shared_from_this()] { self->sync(); };
  if (++cut.sinks == sinks_) cuts_.erase(entry);
}

bool OutputLedger::is_state_of(std::string_view state, const std::string& path, StateWork work) {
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
bool OutputLedger::has_written_it(const Saved& then) const {
  // Other files may begin with the same header.
  const bool is_recognised = then.cut.length > kOutputSampleBytes || std::ranges::count(then.cut.end, '\n') > 1;
  if (then.place.is_known()) {
    return then.place.file.is_same_file(place_.file) ||
           then.place.was_copied_to(place_, then.cut.length, is_recognised) ||
           (is_recognised && then.place.path == place_.path);
  }
  // For the state of an earlier release, only the times can show that another working folder has a foreign file.
  return is_recognised || !place_.from_state.starts_with("..") || place_.file.changed >= place_.state.born;
}

bool OutputLedger::load(SavedState& saved) {
  Saved then;
  then.saves(saved);
  const std::string& path = then.path;
  AtCut& cut = then.cut;
  const bool is_meant =
      path == path_ || then.place.leads_to(place_) || (!then.place.is_known() && real_path(path) == place_.path);
  if (!is_meant && cut.length == 0 && cut.rest.empty()) return false;
  if (size() < cut.length) {
    throw Error("its file '" + std::filesystem::absolute(path_).string() + "' " +
                (size() == 0 ? "was missing or empty" : "has " + std::to_string(size()) + " bytes") +
                ", but the snapshot has recorded " + std::to_string(cut.length) + " bytes. Put the whole file back");
  }
  if (reader_ >= 0 && !bytes_before(cut.length).ends_with(cut.end))
    throw Error("its file '" + path_ + "' is not the one that it has written, '" + path + "'. Put that file back");
  if (size() > cut.length && !has_written_it(then)) {
    throw Error("its file '" + place_.path + "' is not the one that it has written" +
                (then.place.is_known() && then.place.path != place_.path ? ", '" + then.place.path + "'" : "") +
                ". Start the program with that file, in its old working folder. If this file is a copy of it, shorten "
                "the copy to " +
                std::to_string(cut.length) + " bytes");
  }
  const MutexLock lock(mutex_);
  if (loaded_.sinks == 0 || cut.rest.size() > loaded_.rest.size()) loaded_ = std::move(cut);
  loaded_.sinks = 1;
  saved.work().when_accepted = [self = shared_from_this()] { self->roll_back(); };
  return true;
}

void OutputLedger::roll_back() {
  if (lease_ && !lease_->wait()) throw Error(lease_->loss());
  UniqueLock lock(mutex_);
  const AtCut loaded = std::exchange(loaded_, {});
  if (loaded.sinks == 0) return;  // another sink has done it
  owed_lines_ = lines_after(loaded.length);
  lock.unlock();
  if (size() > loaded.length && ::ftruncate(file_, static_cast<off_t>(loaded.length)) != 0)
    throw_output_error("shorten", path_);
  if (!write(loaded.rest, 0)) throw_output_error("write to", path_);
}

std::uint64_t OutputLedger::size() const {
  struct stat status {};
  if (::fstat(file_, &status) != 0) throw_output_error("look at", path_);
  return static_cast<std::uint64_t>(status.st_size);
}

std::string OutputLedger::bytes_before(std::uint64_t length) const {
  std::string bytes(std::min(length, kOutputSampleBytes), '\0');
  const auto got = ::pread(reader_, bytes.data(), bytes.size(), static_cast<off_t>(length - bytes.size()));
  return got == static_cast<ssize_t>(bytes.size()) ? bytes : "";
}

std::uint64_t OutputLedger::lines_after(std::uint64_t length) const {
  std::uint64_t lines = 0;
  std::string chunk(std::size_t{64} << 10, '\0');
  for (ssize_t got = 0; (got = ::pread(reader_, chunk.data(), chunk.size(), static_cast<off_t>(length))) > 0;) {
    lines += static_cast<std::uint64_t>(std::count(chunk.begin(), chunk.begin() + got, '\n'));
    length += static_cast<std::uint64_t>(got);
  }
  return lines;
}

// Linux reports a failed write only once, although the bytes stay lost.
void OutputLedger::sync() {
  if (is_deleted_or_replaced(file_, absolute_))
    throw Unavailable("the output file '" + path_ + "' was deleted or replaced");
  try {
    if (sync_problem_.empty()) sync_file(file_, path_);
  } catch (const Unavailable& error) {
    sync_problem_ = error.what();
  }
  if (!sync_problem_.empty())
    throw Unavailable(sync_problem_ + ". Restart the program to continue from the last snapshot");
  if (!std::exchange(is_folder_synced_, true)) sync_folder_of(path_);
}

}  // namespace penstock::detail
