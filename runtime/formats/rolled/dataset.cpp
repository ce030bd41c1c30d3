// Keeps the unfinished files of a sink that writes many files, and publishes each exactly once, also after a crash. The
// sections follow the life of a file, which is called a *part*: it takes rows, is built, and is renamed.
#include "runtime/formats/rolled/dataset.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <iterator>

#include "penstock/detail/graph/input_end.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/files/truncation.hpp"
#include "runtime/formats/rolled/uploads.hpp"
#include "runtime/graph/node_files.hpp"

namespace penstock::detail::rolling {
namespace {

// Rows wait in memory until they reach a limit. That limit grows with the number of parts that have such rows, so that
// each part still writes a chunk of a useful size to the spool.
constexpr std::size_t kLeastFlushBytes = std::size_t{256} << 10;
constexpr std::size_t kFlushBytesPerPart = std::size_t{8} << 10;
constexpr std::size_t kMostFlushBytes = std::size_t{16} << 20;

// The next four constants limit one DiskWork.
constexpr std::size_t kMostMoves = 1000;
constexpr std::size_t kMostBuilds = 16;  // each file that is being built has a descriptor
constexpr std::size_t kMostUploads = 128;
constexpr std::uint64_t kEnoughBytesToBuild = std::uint64_t{16} << 20;
// An open part keeps the tokens of its rows. At this number, the oldest parts are closed, to bound that memory.
constexpr std::size_t kMostOpenTokens = 1'000'000;

// Throws Error for an invalid option. In the result, SIZE_MAX means unlimited.
RollOptions checked_options(const RolledTarget& target, RollOptions options) {
  const std::string call = std::string(target.format.kind) + "(): ";
  options.max_bytes.at_least(1, call + "max_bytes");
  if (options.max_rows.at_least(0, call + "max_rows") == 0) options.max_rows = SIZE_MAX;
  options.max_age.positive(call + "max_age");
  options.idle.positive(call + "idle");
  options.max_open_files.at_least(1, call + "max_open_files");
  options.max_spool_bytes.at_least(1, call + "max_spool_bytes");
  if (target.is_whole_file) options.max_bytes = options.max_spool_bytes = SIZE_MAX;
  return options;
}

}  // namespace

Dataset::Dataset(NodeBase& sink, const RolledTarget& target, const RollOptions& options)
    : sink_(sink),
      target_(target),
      options_(checked_options(target, options)),
      pattern_(target, options.time_zone),
      layout_("'" + pattern_.below_root() + "' in " + (options.time_zone.empty() ? "UTC" : options.time_zone) +
              " with rows (" + target.format.signature + ")"),
      spool_(pattern_.root()),
      open_(options.idle) {
  if (is_of_objects()) spool_.set_root(spool_root_for_objects(nullptr), /*is_private=*/true);
  // These declarations keep the sources of the graph from reading this output.
  declare_output(sink, pattern_.example());
  declare_further_outputs(sink, pattern_.glob());
  const std::string call = std::string(target.format.kind) + "(): ";
  try {
    is_of_objects() ? check_uploads_to(pattern_.example(), target.may_replace) : make_folder(pattern_.root());
  } catch (const Error& error) {
    throw Error(call + error.what());
  }
  if (!is_of_objects() && ::access((pattern_.root() / ".").c_str(), W_OK) != 0 && errno != ENOENT) {
    const std::string reason = std::generic_category().message(errno);
    throw Error(call + "cannot write to the folder '" + pattern_.root().string() + "': " + reason);
  }
}

// ---- open parts ----

void Dataset::add(const void* row, const RowLabel& label, const Token& token, const Loop& loop) {
  row_.clear();
  if (row_.capacity() > kMostFlushBytes) row_.shrink_to_fit();
  target_.format.encode(row, row_);
  append({row_}, label, token, loop);
}

void Dataset::add(RowRun run, const Token& token, const Loop& loop) {
  // The worker has sorted the rows by its own time zone data, which must agree with that of the client.
  if (const Period own = pattern_.period_of(run.label.seconds);
      own.start != run.period.start || own.end != run.period.end)
    throw Unavailable("a worker has other rules for the time zone " + options_.time_zone +
                      ". Install the same tzdata there");
  const Part* const part = open_.find(run.label);
  const bool fits = run.count + (part != nullptr ? part->rows : 0) <= options_.max_rows &&
                    run.bytes + (part != nullptr ? part->bytes : 0) <= options_.max_bytes;
  // A run that exceeds a limit of the file is added row by row, so that the file ends at the exact row. Without the
  // sizes of its rows, the run cannot be divided.
  if (fits || run.sizes.empty()) {
    const bool is_packed = !run.packed.empty();
    return append({is_packed ? run.packed : run.rows, run.count, run.bytes, is_packed}, run.label, token, loop);
  }
  while (!run.sizes.empty()) append({run.take_row()}, run.label, token, loop);
}

// Warns if the row is the result of a window that the periods of the files cut through.
void Dataset::check_windows(std::int64_t seconds) {
  const auto nanos = [](std::int64_t time) {
    return nanos_if_valid(std::chrono::sys_seconds(std::chrono::seconds(time)));
  };
  const EventNanos time = nanos(seconds);
  if (time == kUntimed) return;
  cuts_.check(sink_, time, [&] {
    const Period period = pattern_.period_of(seconds);
    return Grid::Slice{.from = nanos(period.start), .to = nanos(period.end)};
  });
}

// Adds rows to the buffer of their part, and opens that part if necessary. Then it closes the parts that have reached a
// limit.
void Dataset::append(const Addition& rows, const RowLabel& label, const Token& token, const Loop& loop) {
  if (target_.has_time) check_windows(label.seconds);
  Part* part = open_.find(label);
  // Whether the new part cannot stay open, because its period has an open part already. find() misses that part if the
  // row is outside of its own period, which can happen where the clocks go back over midnight.
  bool is_alone = false;
  // Memory is reserved and the name is checked before the part changes, so that an exception leaves no half of a row.
  if (buffered_.size() == buffered_.capacity()) buffered_.reserve(2 * buffered_.size() + 1);
  if (part == nullptr) {
    std::vector<Rows> first;
    first.push_back({std::string(rows.content), 0, rows.is_packed});
    const Period period = pattern_.period_of(label.seconds);
    const std::string name = pattern_.name_of(label);
    if (!is_of_objects()) check_same_mount(pattern_.root(), pattern_.path_of(name, 1).parent_path());
    if (target_.format.note_name) target_.format.note_name(name);
    part = &open_part(period, name, label.keys);
    part->buffers = std::move(first);
    buffered_.push_back(part);
    part->opened = loop.now();
    is_alone = !open_.add(*part);
  } else if (part->buffers.empty() || part->buffers.back().are_packed || rows.is_packed) {
    // Packed rows need a buffer of their own. The new buffer reuses the memory of spare_.
    spare_ = rows.content;
    part->buffers.push_back({std::exchange(spare_, {}), 0, rows.is_packed});
    if (part->buffers.size() == 1) buffered_.push_back(part);
  } else {
    part->buffers.back().bytes += rows.content;
  }
  part->buffers.back().count += rows.count;
  buffered_bytes_ += rows.content.size();
  all_bytes_ += rows.bytes;
  part->bytes += rows.bytes;
  part->rows += rows.count;
  if (token) {
    part->tokens.push_back(token);
    ++open_tokens_;
  }
  if (part->bytes >= options_.max_bytes || part->rows >= options_.max_rows || is_alone) close(*part);
  // The limits of the whole sink close its oldest parts.
  while (Part* const oldest = open_.oldest()) {
    if (open_.size() <= options_.max_open_files && all_bytes_ - oldest->bytes_before <= options_.max_spool_bytes &&
        open_tokens_ < kMostOpenTokens)
      break;
    close(*oldest);
  }
}

Part& Dataset::open_part(Period period, const std::string& name, const std::string& keys) {
  const std::uint64_t id = parts_.empty() ? 1 : parts_.rbegin()->first + 1;
  Part& part = parts_[id];
  part.id = id;
  part.name = name;
  part.keys = keys;
  part.period = period;
  part.bytes_before = all_bytes_;
  part.saved.emplace(table_, &part);
  return part;
}

void Dataset::add_empty_file() {
  if (!is_unused_file()) return;
  Part& part = open_part({}, pattern_.name_of({}), "");
  part.buffers.emplace_back();  // an empty chunk, because each saved part must have one
  close(*buffered_.emplace_back(&part));
}

std::filesystem::path Dataset::incomplete_path() const { return pattern_.example() += kIncompleteEnding; }

std::string Dataset::publish_as_incomplete() {
  is_incomplete_ = true;
  return incomplete_path();
}

void Dataset::discard_open_file() {
  Part& part = *open_.oldest();
  open_.remove(part);
  buffered_.clear();
  buffered_bytes_ = 0;
  forget(part, 0);
}

std::filesystem::path Dataset::path_of(const Part& part) const {
  return is_incomplete_ && replaces(part.number) ? incomplete_path() : pattern_.path_of(part.name, part.number);
}

bool Dataset::wants_flush() const {
  return buffered_bytes_ >= std::min(kLeastFlushBytes + kFlushBytesPerPart * buffered_.size(), kMostFlushBytes);
}

void Dataset::flush() {
  if (buffered_.empty()) return;
  // First all buffers are written. The parts refer to the new chunks only after that has succeeded.
  std::vector<Chunk> chunks;
  spool_.begin_writing();
  for (Part* const part : buffered_) {
    Chunk& last = chunks.emplace_back(part->last);
    for (const Rows& rows : part->buffers) last = spool_.add(last, rows);
    part->saved->change();
  }
  spool_.finish_writing();
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    Part& part = *buffered_[i];
    if (part.first_segment == 0) spool_.pin(part.first_segment = chunks[i].segment);
    part.last = chunks[i];
    if (i == 0 && part.buffers.back().bytes.capacity() <= kMostFlushBytes)
      spare_ = std::move(part.buffers.back().bytes);
    part.buffers.clear();
  }
  buffered_.clear();
  buffered_bytes_ = 0;
}

// Queues the part to be built. It also takes a part that was closed before, after a restart or a lost staged file.
void Dataset::close(Part& part) {
  part.saved->change();
  closed_.push_back(&part);
  open_.remove(part);
  if (!std::exchange(part.is_closed, true)) open_tokens_ -= part.tokens.size();
  part.staged = 0;
  closed_bytes_ += part.bytes;
}

void Dataset::close_all() {
  while (Part* const part = open_.oldest()) close(*part);
}

void Dataset::on_watermark(EventNanos watermark) {
  for (Part* const part : open_.on_watermark(std::chrono::floor<std::chrono::seconds>(Duration(watermark)).count()))
    close(*part);
}

void Dataset::on_time(Duration passed, const Loop& loop) {
  if (target_.is_whole_file) return;
  // The period of the present time usually stays open while no rows come. But the source may have stopped because it
  // waits for the tokens in the open parts. Then that period must be closed too.
  const bool may_be_stalled = open_tokens_ > 0 && open_.is_quiet();
  const std::int64_t present = may_be_stalled ? INT64_MAX : std::chrono::system_clock::to_time_t(loop.wall_time());
  for (Part* const part : open_.on_time(passed, present)) close(*part);
  while (open_.oldest() != nullptr && loop.now() - open_.oldest()->opened >= Duration(options_.max_age))
    close(*open_.oldest());
}

// ---- closed and staged parts ----

DiskWork Dataset::next_work(absl::FunctionRef<bool(std::uint64_t)> is_durable, bool may_build) {
  DiskWork work;
  work.folder = spool_.folder();
  work.lease = lease_;
  if (is_of_objects()) work.objects = {pattern_, spool_.id(), target_.is_whole_file, target_.may_replace};
  for (const auto& [save, file] : unused_) {
    if (!is_durable(save)) break;
    work.unused.push_back(file);
  }
  for (const Part* const part : staged_) {
    if (!is_durable(part->save) || work.moves.size() == kMostMoves) break;
    work.moves.push_back({part->staged, path_of(*part), replaces(part->number), part->name, part->upload, part->former,
                          part->uploaded_at, part->last});
  }
  if (!work.empty() || !may_build) return work;
  std::uint64_t bytes = 0;
  for (const Part* const part : closed_) {
    if (work.builds.size() == (is_of_objects() ? kMostUploads : kMostBuilds) || bytes >= kEnoughBytesToBuild) break;
    if (!part->buffers.empty()) flush();
    work.builds.push_back({part->last, spool_.new_file(), part->name, part->number});
    if (is_of_objects()) work.builds.back().last_number = numbers_.last(part->name, time_of_name(*part));
    bytes += part->bytes;
  }
  return work;
}

void Dataset::finish(const DiskWork& work, std::uint64_t next_save) {
  // The work may have failed halfway, so each of its results is applied only if it was reached: deletions, renames and
  // builds. Until the folders are synced, the renamed parts stay staged and their renames are tried again.
  if (work.has_deleted) unused_.erase(unused_.begin(), unused_.begin() + std::ssize(work.unused));
  for (std::size_t i = 0; i < work.moved.size(); ++i) staged_[i]->is_renamed |= work.moved[i] == Moved::kDone;
  if (!work.has_synced) return;
  for (std::size_t i = 0; i < work.moved.size(); ++i) {
    Part& part = *staged_.front();
    if (work.moved[i] == Moved::kNameIsTaken && !replaces(part.number)) {
      warn_once(has_warned_of_other_run_, "the rows go to a further part, because another run has written '" +
                                              work.moves[i].to.string() +
                                              "'. If that run had the same input, its rows are there twice");
    }
    if (is_of_objects()) {
      finish_upload(part, work.moved[i], next_save);
    } else if (work.moved[i] == Moved::kNameIsTaken) {
      // Another program has the path, so the part gets the next number.
      numbers_.note_foreign(part.name);
      stage(part, part.staged, next_save);
    } else if (work.moved[i] == Moved::kSourceIsMissing && !part.is_renamed && spool_.is_of_this_run(part.staged) &&
               (work.moves[i].replaces || !is_taken(work.moves[i].to))) {
      close(part);  // another program has deleted the staged file, so it is built again
    } else {
      // A failed run may have left its incomplete output.
      if (work.moves[i].replaces && !is_incomplete_) ::unlink(incomplete_path().c_str());
      forget(part, next_save);
    }
    staged_.pop_front();
  }
  if (!work.has_built) return;
  for (const DiskWork::Build& build : work.builds) {
    is_of_objects() ? stage_upload(*closed_.front(), build, next_save) : stage(*closed_.front(), build.file, next_save);
    closed_bytes_ -= closed_.front()->bytes;
    closed_.pop_front();
  }
}

// Forgets an object that was published, or else builds it again.
void Dataset::finish_upload(Part& part, Moved moved, std::uint64_t save) {
  constexpr int kMostLostUploads = 10;
  constexpr int kMostTakenNames = 30;  // Each job that writes at the same time may take one.
  // A single file keeps its name, so it would be uploaded without end if the storage refused each completion.
  const bool keeps_name = moved == Moved::kSourceIsMissing || (moved == Moved::kNameIsTaken && replaces(part.number));
  if (keeps_name && ++part.lost_uploads >= kMostLostUploads)
    throw Error("the storage loses each upload of '" + part.upload->path +
                "'. Check which program or rule aborts uploads, or writes the same object");
  if (moved == Moved::kNameIsTaken && ++part.taken_names >= kMostTakenNames)
    throw Error("the storage has refused " + std::to_string(kMostTakenNames) +
                " names in a row as taken, the last being '" + part.upload->path +
                "'. Give each job its own names, or check whether the server or a proxy refuses If-None-Match");
  unused_.emplace_back(save, part.staged);
  if (moved == Moved::kDone) return forget(part, save);
  if (!keeps_name) {
    numbers_.note_used(part.name, time_of_name(part), part.number, part.number);
    part.number = 0;
  }
  part.former = std::move(part.upload);
  close(part);
}

// If names repeat, any forgotten name may come again. So each counts as being of the oldest period.
std::int64_t Dataset::time_of_name(const Part& part) const {
  return pattern_.repeats_names() ? INT64_MIN : part.period.start;
}

// Gives a complete file the next free number of its name. It may be published when the snapshot `save` is durable.
void Dataset::stage(Part& part, WorkFile file, std::uint64_t save) {
  const auto next = [&] { return numbers_.next(part.name, time_of_name(part)); };
  const std::uint64_t wanted = next();
  std::uint64_t number = wanted;
  while (!replaces(number) && is_taken(pattern_.path_of(part.name, number))) {
    numbers_.note_foreign(part.name);
    number = next();
  }
  add_staged(part, file, number, number != wanted, save);
}

void Dataset::stage_upload(Part& part, const DiskWork::Build& build, std::uint64_t save) {
  numbers_.note_used(part.name, time_of_name(part), build.number, build.foreign);
  add_staged(part, build.file, build.number, build.foreign > 0, save);
  part.upload = build.upload;
  part.uploaded_at = build.uploaded_at;
}

void Dataset::warn_once(bool& has_warned, const std::string& text) const {
  if (!std::exchange(has_warned, true))
    log(LogLevel::kWarning, "stream", std::string(target_.format.kind) + "(): " + text);
}

void Dataset::add_staged(Part& part, WorkFile file, std::uint64_t number, bool has_met_foreign, std::uint64_t save) {
  check_further_output(sink_, pattern_.path_of(part.name, number));
  if (has_met_foreign || (target_.is_whole_file && number > 1)) {
    warn_once(
        has_met_foreign ? has_warned_of_other_run_ : has_warned_of_own_file_,
        "further rows go to '" + pattern_.path_of(part.name, number).string() + "', because " +
            (!has_met_foreign ? "a published file never changes"
                              : "another run has written the part before it. If that run had the same input, its rows "
                                "are there twice"));
  }
  part.saved->change();
  staged_.push_back(&part);
  part.staged = file;
  part.number = number;
  part.save = save;
}

// Drops a part that was published. The segments that only this part has needed are deleted after the snapshot `save`.
void Dataset::forget(Part& part, std::uint64_t save) {
  std::ranges::move(part.tokens, std::back_inserter(published_tokens_));
  const WorkFile first = part.first_segment;
  parts_.erase(parts_.find(part.id));
  if (first == 0) return;  // a discarded part may never have reached the spool
  for (const WorkFile segment : spool_.unpin(first)) unused_.emplace_back(save, segment);
}

std::vector<Token> Dataset::take_unpublished_tokens() {
  std::vector<Token> all;
  for (auto& [id, part] : parts_) std::ranges::move(std::exchange(part.tokens, {}), std::back_inserter(all));
  open_tokens_ = 0;
  return all;
}

void Dataset::remove_folder(bool with_files) const {
  std::error_code ignored;
  if (with_files) std::filesystem::remove_all(spool_.folder(), ignored);
  ::rmdir(spool_.folder().c_str());
}

}  // namespace penstock::detail::rolling
