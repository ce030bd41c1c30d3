// Keeps the position of a folder's source in each file. It follows files that are renamed, compressed, replaced or
// removed, and warns or refuses where records would be repeated or lost. The header defines *lost*, *gone* and
// *absent*.
#include "runtime/sources/folder/file_positions.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/log.hpp"
#include "runtime/files/checksum.hpp"
#include "runtime/sources/content_digest.hpp"
#include "runtime/sources/inputs/saved_files.hpp"
#include "runtime/state/afresh.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"
#include "runtime/state/restore_access.hpp"
#include "runtime/state/state_context.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::detail {
namespace {

// Saves or loads one row. The last fields are omitted if they are empty.
void transfer_position_row(SavedState& saved, FilePositions::File& file) {
  saved.text(file.name);
  saved.numbers(file.version.inode, file.version.size, file.version.modified, file.version.born, file.sample,
                file.stage, file.division, file.records, file.place.records);
  saved.text(file.place.notes);
  const bool has_opening = !file.opening.is_empty();
  file.bad.saves(saved, file.digest != 0 || has_opening);
  if (saved.is_loading() ? saved.has_more() : file.digest != 0 || has_opening) saved.numbers(file.digest);
  if (saved.is_loading() ? saved.has_more() : has_opening)
    saved.numbers(file.opening.lines, file.opening.first, file.opening.all);
  saved.require(file.stage <= FilePositions::Stage::kOutside && file.place.records <= file.records);
}

// A path that did not exist was taken for one file. That state begins with a time instead of a number of files.
bool is_state_of_one_file(Decoder state) {
  constexpr std::uint64_t kMostBegunFiles = std::uint64_t{1} << 40;
  std::uint64_t first = 0;
  return state.read(first) && first > kMostBegunFiles;
}

}  // namespace

FilePositions::FilePositions(const FileSetup& setup, const FilePattern& pattern)
    : setup_(setup),
      pattern_(pattern),
      division_(setup.make_parser ? Checksum().add(setup.make_parser()->division()).value() : 0),
      merged_(setup, pattern) {}

const FilePositions::File* FilePositions::find(const std::string& name) const {
  const auto row = rows_.find(name);
  return row != rows_.end() ? &**row->second : nullptr;
}

FilePositions::Row* FilePositions::put(std::unique_ptr<Row> row) {
  // When the index by inode has grown too large, remove its entries that are out of date.
  if (names_.size() > 2 * (rows_.size() + kMostAbsent)) {
    std::erase_if(names_, [this](const auto& each) {
      const auto present = rows_.find(each.second);
      return present == rows_.end() || !present->second || (*present->second)->version.inode != each.first;
    });
  }
  const File& file = **row;
  // Another file may have the inode of one that is gone.
  if (file.stage != Stage::kGone || !names_.contains(file.version.inode)) names_[file.version.inode] = file.name;
  if (file.stage == Stage::kGone && file.digest != 0) gone_names_[file.digest] = file.name;
  return (rows_[file.name] = std::move(row)).get();
}

// Handles the known files that have left their names. A rotation renames several files at once, so all of them leave
// their names first.
void FilePositions::follow_departures(const SeenFiles& seen) {
  // 1. Find the known names that now have no file, or another one.
  std::unordered_multimap<std::uint64_t, std::string> by_inode;
  std::vector<std::string> left;
  for (const auto& [name, version] : seen) {
    const File* const known = find(name);
    if (known == nullptr || (version && version->inode == known->version.inode)) continue;
    by_inode.emplace(known->version.inode, name);
    left.push_back(name);
  }
  if (left.empty()) return;
  // 2. Look for their files under other names.
  std::vector<std::pair<std::string, std::string>> renames;
  for (const auto& [name, version] : seen) {
    if (!version) continue;
    const auto [first, end] = by_inode.equal_range(version->inode);
    const auto is_it = [this, &to = name](const auto& each) { return was_renamed_to(*find(each.second), to); };
    const auto old = std::find_if(first, end, is_it);
    if (old == end) continue;
    renames.emplace_back(old->second, name);
    by_inode.erase(old);
  }
  // 3. Move the rows of the renamed files. `gone` collects the files that have left, but stay in a total.
  Rows moved;
  for (const auto& [from, to] : renames) moved[to] = std::move(rows_.extract(from).mapped());
  std::vector<std::string> gone;
  for (auto& [name, row] : moved) {
    if (is_added_up_ && rows_.contains(name)) keep_overwritten(name, gone);
    if (const File* const overwritten = find(name); overwritten != nullptr && overwritten->is_finished())
      note_absence(*overwritten);
    row->change().name = name;
    if ((*row)->stage == Stage::kGone) row->change().stage = Stage::kFinished;
    put(std::move(row));
  }
  // 4. Each remaining file was compressed, or else it is lost, gone or absent.
  for (const std::string& name : left) {
    if (!rows_.contains(name)) continue;
    if (!seen.at(name)) {  // otherwise begin() compares the file that has replaced it
      std::unique_ptr<Row> row = std::move(rows_.extract(name).mapped());
      if (follow_compression(row)) continue;
      if ((*row)->stage == Stage::kFinished) merged_.note_departure((*row)->summary());
      if (!(*row)->is_finished()) {
        note_loss(std::move(row));
      } else if (is_added_up_ && (*row)->records > 0) {
        if ((*row)->stage != Stage::kGone) {
          gone.push_back(name);
          row->change().stage = Stage::kGone;
        }
        put(std::move(row));
      } else {
        note_absence(**row);
      }
    }
    warn_of_archives(name, seen);
  }
  warn_of_gone_files(gone);
  merged_.end_look();
}

// Another known file has been renamed to this name. The overwritten file may come back, so its row gets a name that no
// file can have.
void FilePositions::keep_overwritten(const std::string& name, std::vector<std::string>& gone) {
  std::unique_ptr<Row> row = std::move(rows_.extract(name).mapped());
  File& file = row->change();
  for (int copy = 1; file.name == name || rows_.contains(file.name); ++copy)
    file.name = name + "/(overwritten " + std::to_string(copy) + ")";
  if (std::exchange(file.stage, Stage::kGone) != Stage::kGone) gone.push_back(file.name);
  put(std::move(row));
}

// Warns if a new file has the content of one that is gone. It compares digests, because a file that comes back from a
// backup has another inode.
void FilePositions::warn_if_restored(const File& file) const {
  const auto same = gone_names_.find(file.digest);
  if (same == gone_names_.end()) return;
  warn_of_input(subject_of(file.name) + ": the file has the same content as '" + same->second +
                "', which has left the folder. If it is a copy, its records count twice. Then " + kStartAfresh);
}

void FilePositions::warn_of_gone_files(const std::vector<std::string>& names) const {
  if (names.empty()) return;
  std::uint64_t records = 0;
  for (const std::string& name : names) records += find(name)->records;
  const std::string files =
      names.size() == 1 ? "the file has left the folder, but its "
                        : "the file and " + std::to_string(names.size() - 1) + " more have left the folder, but their ";
  log(LogLevel::kWarning, "persist",
      subject_of(names.front()) + ": " + files + std::to_string(records) +
          " records stay in the results. If these were wrong, " + kStartAfresh);
}

// Warns of new compressed files whose names begin with `old`. Nothing proves that such a file has the old records, and
// skipping them by mistake would lose data.
void FilePositions::warn_of_archives(const std::string& old, const SeenFiles& seen) const {
  for (auto next = seen.upper_bound(old); next != seen.end() && next->first.starts_with(old); ++next) {
    const auto& [name, version] = *next;
    if (!version || rows_.contains(name) || !(name.ends_with(".gz") || name.ends_with(".zst"))) continue;
    log(LogLevel::kWarning, "stream",
        subject_of(name) + ": it is read as a new file. If it was made from '" + old + "', those records come twice");
  }
}

// Keeps the row of a file that has vanished before its end, so that the source can continue if the file comes back.
void FilePositions::note_loss(std::unique_ptr<Row> row) {
  const std::string name = (*row)->name;
  if ((*row)->is_begun()) {
    log(LogLevel::kWarning, "stream",
        subject_of(name) + ": the file is gone after " + std::to_string((*row)->records) +
            " of its records were read. To get the others, put it back");
    const auto is_lost = [](const auto& each) { return (*each.second)->stage == Stage::kLost; };
    if (std::cmp_greater_equal(std::ranges::count_if(rows_, is_lost), kMostLost))
      note_forgotten(**rows_.extract(std::ranges::find_if(rows_, is_lost)).mapped());
    row->change().stage = Stage::kLost;
  }
  rows_[name] = std::move(row);
}

FilePositions::Row* FilePositions::begin(const std::string& name, InputFile& file) {
  const File* const known = find(name);
  File now = known != nullptr ? *known : File{.name = name};
  const bool is_wanted = known == nullptr || has_news(now, file);
  // The replaced file may have been moved away, and may come back under another name.
  if (known != nullptr && now.records == 0 && known->version.inode != file.status().inode) note_absence(*known);
  now.version = file.status();
  if (known == nullptr) warn_if_maybe_forgotten(now);
  // The generation is not saved.
  if (setup_.watch) now.version.generation = file.generation();
  now.sample = setup_.make_reader ? sample_of_ends(file, now.version.size) : sample_before_reading(file);
  if (now.stage == Stage::kGone) now.stage = Stage::kFinished;
  if (is_wanted) {
    // Each change of a columnar file also changes its footer, which is in the sample. So such a file is not read for a
    // digest. But one that costs nothing reveals a copy under another name.
    now.digest =
        is_added_up_ ? ContentDigest(setup_.make_reader ? 0 : ContentDigest::kMostBytes).of(file, now.version.size) : 0;
    if (known == nullptr) warn_if_restored(now);
    if (known == nullptr) warn_if_copied_back(now);
    now.stage = Stage::kBegun;
    now.division = division_;
    ++begun_;
    if (unsaved_) unsaved_->add({begun_, name});
  }
  Row* const row = put(std::make_unique<Row>(table_, std::move(now)));
  return is_wanted ? row : nullptr;
}

// The row drops the notes of its place, which can be long. A file seldom grows, and then its records are counted again.
void FilePositions::finish(Row& row, std::uint64_t records, const InputFile& file) {
  const auto has_left = [this](const std::string& name) {
    const File* const known = find(name);
    return known != nullptr ? known->stage == Stage::kGone : !is_outside(name);
  };
  File& finished = row.change();
  if (finished.opening.is_empty() && !is_table_)
    finished.opening = merged_.examine({finished.name, records, finished.version.modified}, file, has_left);
  finished.stage = Stage::kFinished;
  finished.records = records;
  finished.place = {.records = records};
  if (!is_table_) note_finished(finished, has_left);
}

// Whether the file has records that were not read. Moves `known` back to the start if the file is another one. Throws
// UnreadableFile if records would be repeated or lost.
bool FilePositions::has_news(File& known, const InputFile& file) const {
  const FileStamp& now = file.status();
  const std::string subject = subject_of(known.name);
  const std::string records = std::to_string(known.records);
  // Case 1: the known bytes have changed. The file is read from its start, unless its old records are in a total, it is
  // a correction whose good records would come again, or the old file was read only in part.
  if (!known.is_start_of(file) || known.bad.has_changed(file) ||
      (known.digest != 0 && known.digest != ContentDigest().of(file, known.version.size))) {
    if (is_added_up_ && known.records > 0 && known.bad.is_empty()) {
      throw UnreadableFile(subject + ": the file has changed after it was read, and its records would count twice. " +
                           "If all of them are new, give the file another name. If you have corrected it, " +
                           kStartAfresh);
    }
    if (known.records > known.bad.raised() && (is_added_up_ || known.bad.is_corrected_in(file))) {
      throw UnreadableFile(
          subject +
          ": the file has changed after it was read, and its unchanged records would count twice. Move it "
          "away, and put only the records that have not counted into a file with a new name. Or " +
          kStartAfresh);
    }
    if (known.records > 0 && known.is_begun()) {
      throw UnreadableFile(
          subject + ": the file was replaced after " + records +
          " of its records were read. Put the old file "
          "back, or give the new one another name to read it from the start. If it has the same records, " +
          kStartAfresh);
    }
    if (known.records > known.bad.raised())
      warn_of_input(subject + ": the file was replaced, and is read from the start. The " + records +
                    " records of the old one stay in the results. To remove them, " + kStartAfresh);
    known.bad = {};
    known.records = 0;
    known.place = {};
    known.opening = {};
    return true;
  }
  // Case 2: the file was finished, and has not grown.
  if (known.is_finished() && now.size == known.version.size) {
    if (now.modified != known.version.modified && known.digest == 0)
      warn_of_input(subject +
                    ": the file was written again, but is skipped because it has the same size, start and end. If all "
                    "of its records are new, copy it to another name. If you have corrected some, " +
                    kStartAfresh);
    return false;
  }
  // Case 3: the file has further records. The reader skips the old ones, so it must divide the text into records as
  // before.
  if (known.place.records > 0 && known.division != division_) {
    throw UnreadableFile(
        subject +
        ": it finds its position by counting records, but options such as separator, quote or skip_rows "
        "have changed. Use the old options until this file has been read, or " +
        kStartAfresh);
  }
  warn_if_maybe_corrected(known, now);
  return true;
}

// Warns that a rewritten file without a digest may have corrections in the records that are not read again. Most files
// that grow are logs. So without totals, only a finite job warns, and only of a file that has replaced the old one.
void FilePositions::warn_if_maybe_corrected(const File& known, const FileStamp& now) const {
  if (known.digest != 0 || known.records == 0 || now.modified == known.version.modified) return;
  if (!is_added_up_ && (setup_.watch || now.inode == known.version.inode)) return;
  warn_of_input(subject_of(known.name) + ": the file was written again, and only the records after the first " +
                std::to_string(known.records) + " are read. If you have corrected earlier ones, " + kStartAfresh);
}

bool FilePositions::is_in_shard(std::string_view name, Shard shard) const {
  return shard_of_file(setup_.shard_by_folder ? name.substr(0, name.find('/')) : name, shard.count) == shard.index;
}

void FilePositions::saves(SavedState& saved) {
  offer_reshard_mode(saved, ReshardMode::kMerged);
  if (!is_describing(saved) && job_folder_.empty()) {
    note_state_file(context_of(saved).state_file);
    is_table_ = context_of(saved).may_read_again;
  }
  if (saved.is_loading() && is_state_of_one_file(restore_of(saved).peek())) {
    load_no_files(saved);
  } else {
    saved.counter(begun_);
    // A former shard may not have seen any file yet.
    Folder folder = saved.is_loading() ? Folder() : folder_;
    saved.numbers(folder.id);
    if (saved.has_more()) {
      saved.numbers(folder.born);
      saved.text(folder.path);
      saved.text(folder.from_job);
      saved.counter(newest_forgotten_);
    }
    if (saved.is_loading() && folder.id != 0) folder_ = std::move(folder);
  }
  const auto write = [&](File& file) { transfer_position_row(saved, file); };
  // After a reshard, is_merging() is true, and the rows of all former shards are loaded. This shard keeps its own
  // files.
  const auto read = [&] {
    File file;
    transfer_position_row(saved, file);
    if (is_merging(saved) && file.is_begun()) file.stage = Stage::kInherited;
    if (file.is_absent()) {
      if (!is_merging(saved) || is_in_shard(file.name, saved.shard())) add_absent(std::move(file));
      return;
    }
    // Two shards know a file that was compressed into the share of another one.
    const File* const known = find(file.name);
    const bool is_wanted =
        is_merging(saved) ? is_in_shard(file.name, saved.shard()) && (known == nullptr || known->records < file.records)
                          : known == nullptr;
    if (is_wanted) put(std::make_unique<Row>(table_, std::move(file)));
  };
  table_.saves(saved, rows_.size() + absent_.size(), write, read,
               is_merging(saved) ? EqualKeys::kMerge : EqualKeys::kRefuse);
  // The first call of saves() neither saves nor loads, and the graph is complete by then.
  if (is_describing(saved)) is_added_up_ = !setup_.watch && feeds_totals(*context_of(saved).node);
  if (saved.is_loading()) {
    has_loaded_ = true;
    index_finished_files();
    warn_of_bad_records();
  }
  if (saved.is_saving()) keep_journal(saved);
}

void FilePositions::warn_of_bad_records() const {
  std::uint64_t records = 0;
  const std::string* first = nullptr;
  // The names are still relative to the folder of the last run.
  const std::string former = has_another_folder() ? former_path() : "";
  const bool remains = !former.empty() && may_exist(former, Stage::kFinished);
  const auto path_of = [&](const std::string& name) { return remains ? former + name : pattern_.path_of(name); };
  for (const auto& [name, row] : rows_) {
    if ((*row)->bad.raised() == 0 || !may_exist(path_of(name), (*row)->stage)) continue;
    records += (*row)->bad.raised();
    if (first == nullptr || name < *first) first = &name;
  }
  if (first == nullptr) return;
  log(LogLevel::kWarning, "persist",
      setup_.subject() + ": the results lack " + std::to_string(records) +
          " of its records, which have failed in earlier runs, first in '" + path_of(*first) +
          "'. After you have corrected the file or the program, " + kStartAfresh);
}

// No snapshot knows the files that were begun after the last one. So a journal lists them, and the next run warns of
// those that are gone.
void FilePositions::keep_journal(SavedState& saved) {
  if (!unsaved_) {
    const std::filesystem::path journal = UnsavedFiles::journal_of(context_of(saved));
    if (has_loaded_) unsaved_before_ = UnsavedFiles::read_journal(journal);
    check_unsaved_files();
    unsaved_ = std::make_shared<UnsavedFiles>(pattern_.path_of(""), journal, Disposal(), nullptr);
  }
  saved.after_commit([unsaved = unsaved_, begun = begun_] { unsaved->committed(begun); });
}

void FilePositions::warn_of_unsaved_files(absl::FunctionRef<bool(const std::string& name)> exists) {
  std::vector<UnsavedFiles::File> lost = std::exchange(unsaved_before_, {});
  std::erase_if(lost, [&](const auto& file) { return file.number <= begun_ || exists(file.name); });
  if (lost.empty()) return;
  log(LogLevel::kWarning, "persist",
      setup_.subject() + " has lost the records of '" + pattern_.path_of(lost.front().name) + "'" +
          (lost.size() > 1 ? " and " + std::to_string(lost.size() - 1) + " more" : "") +
          ". These files were read after the last snapshot, and are gone. Put them back");
}

}  // namespace penstock::detail
