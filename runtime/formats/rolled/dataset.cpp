// Keeps the unfinished files of a sink that writes many files, and publishes each exactly once, also after a crash. The
// sections follow the life of a file, which is called a *part*: it takes rows, is built, and is renamed.
#include "runtime/formats/rolled/dataset.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>

#include "penstock/detail/graph/input_end.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/files/truncation.hpp"
#include "runtime/graph/node_files.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"
#include "runtime/state/restore_access.hpp"
#include "runtime/state/snapshot_access.hpp"
#include "runtime/state/state_context.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::detail::rolling {
namespace {

// Rows wait in memory until they reach a limit. That limit grows with the number of parts that have such rows, so that
// each part still writes a chunk of a useful size to the spool.
constexpr std::size_t kLeastFlushBytes = std::size_t{256} << 10;
constexpr std::size_t kFlushBytesPerPart = std::size_t{8} << 10;
constexpr std::size_t kMostFlushBytes = std::size_t{16} << 20;

// The next three constants limit one DiskWork.
constexpr std::size_t kMostMoves = 1000;
constexpr std::size_t kMostBuilds = 16;  // each file that is being built has a descriptor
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

// Saves or loads a part.
void transfer_part(SavedState& saved, Part& part) {
  saved.text(part.name);
  saved.text(part.keys);
  saved.numbers(part.period.start, part.period.end, part.rows, part.bytes, part.first_segment, part.last.segment,
                part.last.offset, part.is_closed, part.staged, part.number);
}

// Removes the spool that a shard had before the number of shards changed. All files of such a shard are published.
void drop_former_spool(SavedState& saved, const std::filesystem::path& root) {
  Spool spool(root);
  spool.saves(saved);
  restore_of(saved).when_accepted([folder = spool.folder()] {
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
  });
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
  // These declarations keep the sources of the graph from reading this output.
  declare_output(sink, pattern_.example());
  declare_further_outputs(sink, pattern_.glob());
  const std::string call = std::string(target.format.kind) + "(): ";
  try {
    make_folder(pattern_.root());
  } catch (const Error& error) {
    throw Error(call + error.what());
  }
  if (::access((pattern_.root() / ".").c_str(), W_OK) != 0 && errno != ENOENT) {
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

// Adds rows to the buffer of their part, and opens that part if necessary. Then it closes the parts that have reached a
// limit.
void Dataset::append(const Addition& rows, const RowLabel& label, const Token& token, const Loop& loop) {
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
    check_same_mount(pattern_.root(), pattern_.path_of(name, 1).parent_path());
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
  for (const auto& [save, file] : unused_) {
    if (!is_durable(save)) break;
    work.unused.push_back(file);
  }
  for (const Part* const part : staged_) {
    if (!is_durable(part->save) || work.moves.size() == kMostMoves) break;
    work.moves.push_back({part->staged, path_of(*part), replaces(part->number)});
  }
  if (!work.empty() || !may_build) return work;
  std::uint64_t bytes = 0;
  for (const Part* const part : closed_) {
    if (work.builds.size() == kMostBuilds || bytes >= kEnoughBytesToBuild) break;
    if (!part->buffers.empty()) flush();
    work.builds.push_back({part->last, spool_.new_file()});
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
    if (work.moved[i] == Moved::kNameIsTaken) {  // another program has the path, so the part gets the next number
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
    stage(*closed_.front(), build.file, next_save);
    closed_bytes_ -= closed_.front()->bytes;
    closed_.pop_front();
  }
}

// Gives a complete file the next free number of its name. It may be published when the snapshot `save` is durable.
void Dataset::stage(Part& part, WorkFile file, std::uint64_t save) {
  // If names repeat, any forgotten name may come again. So each counts as being of the oldest period.
  const auto next = [&] { return numbers_.next(part.name, pattern_.repeats_names() ? INT64_MIN : part.period.start); };
  const std::uint64_t wanted = next();
  std::uint64_t number = wanted;
  while (!replaces(number) && is_taken(pattern_.path_of(part.name, number))) {
    numbers_.note_foreign(part.name);
    number = next();
  }
  check_further_output(sink_, pattern_.path_of(part.name, number));
  if ((number != wanted || (target_.is_whole_file && number > 1)) && !std::exchange(has_warned_, true)) {
    log(LogLevel::kWarning, "stream",
        std::string(target_.format.kind) + "(): further rows go to '" + pattern_.path_of(part.name, number).string() +
            "', because " +
            (number == wanted ? "a published file never changes"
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

// ---- snapshots ----

void Dataset::saves(SavedState& saved) {
  saved.setting("output", "rolled files, format 1");
  saved.needs_local_files(pattern_.root());
  if (StateSpec* const spec = spec_of(saved)) spec->files.push_back({.path = pattern_.example(), .is_output = true});
  // remove_published() uses this position to check that an old state belongs to the same folder.
  if (saved.is_saving()) snapshot_of(saved).set_position(place_of_root(context_of(saved)));
  if (saved.is_saving() && snapshot_of(saved).is_first()) begin_run(saved);
  std::string layout = layout_;
  saved.text(layout);
  // The number of shards may change only while no file is unfinished. Each new shard then *merges* the states of all
  // former ones, of which it needs only the numbers of their files.
  if (!target_.is_whole_file) offer_reshard_mode(saved, ReshardMode::kMerged);
  if (!parts_.empty()) delay_reshard(saved, "has files to publish");
  is_merging(saved) ? drop_former_spool(saved, pattern_.root()) : spool_.saves(saved);
  numbers_.saves(saved);
  const auto write = [&saved](Part* part) {
    saved.number(part->id);
    transfer_part(saved, *part);
  };
  // `write` saves one part, and the last argument loads one.
  table_.saves(saved, parts_.size(), write, [&] {
    const auto [entry, is_new] = parts_.try_emplace(saved.number(0));
    saved.require(is_new);
    entry->second.id = entry->first;
    entry->second.saved.emplace(table_, &entry->second);
    transfer_part(saved, entry->second);
  });
  if (saved.is_loading()) resume(saved, layout);
}

// Returns the folder of the dataset relative to the state file, so the result stays the same if the whole job is moved.
std::string Dataset::place_of_root(const StateContext& context) const {
  if (context.state_file.empty()) return pattern_.root();
  return pattern_.root().lexically_relative(std::filesystem::path(context.state_file).parent_path());
}

// This function reads the start of the state that saves() has written, so both must agree.
bool Dataset::remove_published(SavedState& old) {
  std::string layout;
  old.text(layout);
  // With another folder or pattern, the old names would lead to other files.
  const std::string_view place = restore_of(old).position();
  if (!layout.starts_with("'" + pattern_.below_root() + "' in ") ||
      (!place.empty() && place != place_of_root(context_of(old))))
    return false;
  Spool spool(pattern_.root());
  spool.saves(old);
  PartNumbers numbers;
  numbers.saves(old);
  if (old.shard().count > 1) pattern_.set_shard(old.shard().index);
  std::set<std::filesystem::path> folders;
  const auto remove = [&](const std::string& name, std::uint64_t number) {
    // A damaged state must not remove a file outside of the dataset.
    old.require(std::ranges::count(name, '\0') == 1 && !name.starts_with('/') &&
                ("/" + name).find("/../") == std::string::npos);
    std::filesystem::path path = pattern_.path_of(name, number);
    std::error_code error;
    if (std::filesystem::remove(path, error)) {
      for (auto depth = std::ranges::count(name, '/'); depth > 0; --depth) folders.insert(path = path.parent_path());
    }
    if (error) throw Unavailable("cannot remove '" + path.string() + "': " + error.message());
  };
  const bool knows_all = numbers.each_own(remove);
  // The reverse order removes inner folders before their parents.
  for (auto folder = folders.rbegin(); folder != folders.rend(); ++folder) {
    if (::rmdir(folder->c_str()) != 0) sync_folder(*folder);  // the folder has other files
  }
  std::error_code ignored;
  std::filesystem::remove_all(spool.folder(), ignored);
  sync_folder(pattern_.root());
  return knows_all;
}

// Checks the loaded parts, and puts each into the list for its state.
void Dataset::resume(SavedState& saved, const std::string& saved_layout) {
  if (!parts_.empty() && saved_layout != layout_) {
    throw Error("it writes " + layout_ + ", but its incomplete files are " + saved_layout +
                ". Let the old program complete them" + (target_.is_whole_file ? "" : ", which it does at Ctrl-C"));
  }
  spool_.check_files();
  for (auto& [id, part] : parts_) {
    saved.require(spool_.has(part.first_segment) && spool_.has(part.last.segment) &&
                  std::ranges::count(part.name, '\0') == 1);
    spool_.pin(part.first_segment);
    all_bytes_ += part.bytes;
    part.opened = sink_.loop()->now();
    part.save = 1;  // a staged part waits for the first snapshot of this run
    if (part.staged != 0) {
      staged_.push_back(&part);
    } else if (part.is_closed) {
      close(part);
    } else {
      saved.require(open_.add(part));
    }
  }
}

// Runs at the first snapshot of a run. It plans to delete the files that earlier runs have left in the hidden folder.
void Dataset::begin_run(SavedState& saved) {
  lease_ = context_of(saved).lease;
  if (saved.shard().count > 1) pattern_.set_shard(saved.shard().index);
  std::set<WorkFile> left = spool_.begin_run();
  for (const Part* const part : staged_) left.erase(part->staged);
  for (const WorkFile file : left) unused_.emplace_back(1, file);
}

}  // namespace penstock::detail::rolling
