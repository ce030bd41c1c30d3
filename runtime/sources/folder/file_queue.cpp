// Gives the next files of a source to workers, and hands out their results in order. It sizes the tasks by their
// *load*, an estimate of their work that it learns from finished tasks. A load of 1 is the most that a task should
// have.
#include "runtime/sources/folder/file_queue.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

#include "runtime/sources/inputs/source_pattern.hpp"

namespace penstock::detail {
namespace {

// A task gets further splits until it has this load.
constexpr double kLoadOfBatch = 1.0 / 16;
constexpr double kLoadOfObjectBatch = 1.0 / 2;
// Before the first measurement, an object of text may stay whole up to so many times the usual size of a block.
constexpr double kMostUnmeasuredBlocks = 128;
// While no task runs, each file lowers the estimated load per byte by this factor.
constexpr double kFadingOfLoad = 0.9;
// These two limits bound the size of a task and of the queue if the files are tiny.
constexpr std::size_t kMostSplitsInBatch = 256;
constexpr std::size_t kMostQueuedFiles = 65'536;
constexpr double kBytesOfOpening = 2048;            // opening a file costs as much as reading this number of bytes
constexpr double kMostUnmeasuredRecords = 131'072;  // a usual row group stays whole

}  // namespace

const ArrivedFile* FileQueue::front() { return !files_.empty() || add_file() ? &files_.front() : nullptr; }

bool FileQueue::add_file() {
  std::optional<ArrivedFile> file = files_.size() < kMostQueuedFiles ? discovery_.take() : std::nullopt;
  if (!file) return false;
  bytes_ += file->version.size;
  files_.push_back({*std::move(file)});
  return true;
}

const std::shared_ptr<FollowedFile>& FileQueue::object_of(File& file) const {
  if (!file.object)
    file.object = std::make_shared<FollowedFile>(pattern_.path_of(file.name), file.version, object_reader_of(setup_));
  return file.object;
}

FileQueue::Opening& FileQueue::opening_of(File& file) const {
  if (!file.opening) file.opening = std::make_unique<Opening>(setup_, object_of(file));
  return *file.opening;
}

std::shared_ptr<FollowedFile> FileQueue::open() {
  File& file = files_.front();
  return pattern_.is_of_objects() ? object_of(file) : FollowedFile::open(pattern_.path_of(file.name), true);
}

BackgroundCall* FileQueue::pending_reader() {
  return pattern_.is_of_objects() && setup_.make_reader ? opening_of(files_.front()).call.pending() : nullptr;
}

std::unique_ptr<FileReader> FileQueue::take_reader(const std::shared_ptr<FollowedFile>& file) {
  Opening* const opening = files_.front().opening.get();
  if (opening != nullptr) opening->call.get();
  std::unique_ptr<FileReader> reader = opening != nullptr ? std::move(opening->reader) : open_reader(setup_, file);
  set_groups(files_.front(), *reader);
  return reader;
}

// Workers may take over at any moment, and then these bytes are wasted. So a source with workers fetches only a share
// of what it has lately read itself.
void FileQueue::fetch_ahead(std::uint64_t records) {
  if (!pattern_.is_of_objects()) return;
  const std::uint64_t most = setup_.find_executor()
                                 ? std::clamp(own_bytes_ / 8, ObjectStream::kLeastAhead, ObjectStream::kMostAhead)
                                 : ObjectStream::kMostAhead;
  std::uint64_t left = most;
  for (std::size_t index = records > 0 ? 1 : 0; index <= kMostObjectsAhead && left > 0; ++index) {
    File* const file = file_at(index);
    if (file == nullptr || !file->splits.empty()) return;
    // The thread of an opening uses its object. A known file may need none of its first bytes.
    if (file->opening || (index > 0 && positions_.find(file->name) != nullptr)) continue;
    const std::uint64_t fetched = fetch_start(setup_, *object_of(*file), left);
    if (index > 0) left -= fetched;
  }
}

void FileQueue::set_version(const FileStamp& version) {
  File& file = files_.front();
  if (file.version == version) return;
  drop_splits();
  bytes_ += version.size - file.version.size;
  file.version = version;
  file.ends.clear();
  file.opening.reset();
  file.object.reset();
}

void FileQueue::pop() {
  drop_splits();
  bytes_ -= files_.front().version.size;
  if (!files_.front().has_results) own_bytes_ += files_.front().version.size;
  files_.pop_front();
  if (submitted_ > 0) --submitted_;
  // The estimate must fade. After one slow task, all files may seem too large for workers, and then no task would
  // correct it.
  if (!load_per_byte_ || !ahead_.is_idle()) return;
  *load_per_byte_ *= kFadingOfLoad;
  result_load_per_byte_ *= kFadingOfLoad;
  has_left_records_ = false;
}

// It drops whole tasks, with their splits of other files, because the later results of a task may depend on the event
// times of the earlier ones.
void FileQueue::drop_splits() {
  for (const SubmittedSplit& split : std::exchange(files_.front().splits, {})) split.batch->drop();
}

void FileQueue::set_groups(File& file, const FileReader& reader) {
  file.ends = reader.groups();
  std::partial_sum(file.ends.begin(), file.ends.end(), file.ends.begin());
}

void FileQueue::submit(std::uint64_t records, bool is_untouched) {
  for (bool has_more = true; has_more;) {
    const std::shared_ptr<BlockExecutor> executor = ahead_.free_executor();
    if (!executor) return;
    files_.front().submitted = std::max(files_.front().submitted, records);
    const auto batch = std::make_shared<Batch>();
    Work work{.fair_share =
                  static_cast<double>(bytes_ + discovery_.ready_bytes()) / static_cast<double>(executor->threads())};
    while (has_more && !is_full(*batch, work)) has_more = add_split(batch, work, is_untouched);
    if (work.splits.empty()) return;
    // A load of 1 stands for half of the limit on results. Before the first measurement, expect the whole limit.
    const double load = pattern_.is_of_objects() ? work.bytes * result_load_per_byte_ : batch->load;
    const double share_of_limit = load_per_byte_ ? load / 2 : 1;
    ahead_.submit(batch, executor, BlockHead::of(std::move(work.splits)), work.content,
                  share_of_limit * kMostResultBytesOfBlock);
  }
}

// The long tasks of objects get shorter towards the end of the input, so that all workers finish together.
bool FileQueue::is_full(const Batch& batch, const Work& work) const {
  constexpr double kTasksInFairShare = 8;
  if (work.splits.size() >= kMostSplitsInBatch) return true;
  if (batch.load < kLoadOfBatch) return false;
  return !pattern_.is_of_objects() || batch.load >= kLoadOfObjectBatch ||
         work.bytes * kTasksInFairShare >= work.fair_share;
}

// Returns whether one split should have the whole file.
bool FileQueue::stays_whole(const File& file, const Work& work) const {
  const auto bytes = static_cast<double>(file.version.size);
  const double load = load_of(bytes);
  if (!pattern_.is_of_objects()) return load <= (setup_.make_reader && ahead_.workers_see_files() ? kLoadOfBatch : 1);
  if (!ahead_.workers_see_files()) return false;
  if (setup_.make_reader) return load <= kLoadOfBatch || (load <= kLoadOfObjectBatch && bytes <= work.fair_share);
  const double blocks = bytes / static_cast<double>(block_sizes().most);
  const bool fits = load_per_byte_ ? load <= kPatienceForObjects / 2.0 && bytes * result_load_per_byte_ <= 1
                                   : blocks <= kMostUnmeasuredBlocks;
  // The blocks of a compressed object would pass through the source. Those of a plain one are better than a whole
  // object in which the source must parse its way to a bad record.
  const bool is_compressed = file.name.ends_with(".gz") || file.name.ends_with(".zst");
  return fits && (blocks <= 2 || (!has_left_records_ && (is_compressed || load <= 1 || bytes <= work.fair_share)));
}

// Returns whether the footer of an object has yet to arrive. The next objects probably need theirs too.
bool FileQueue::lacks_groups(File& file) {
  if (!pattern_.is_of_objects() || !setup_.make_reader || !file.ends.empty()) return false;
  for (std::size_t ahead = 1; ahead <= kMostObjectsAhead / 4; ++ahead) {
    File* const next = file_at(submitted_ + ahead);
    if (next == nullptr) break;
    opening_of(*next);
  }
  Opening& opening = opening_of(file);
  if (!opening.call.is_ready()) return true;
  opening.call.get();
  if (opening.reader) set_groups(file, *opening.reader);
  return false;
}

// Adds the next split to the task. Returns false at a file that must wait for its turn, or if no file is left.
bool FileQueue::add_split(const std::shared_ptr<Batch>& batch, Work& work, bool is_untouched) {
  if (submitted_ == files_.size() && !add_file()) return false;
  File& file = files_[submitted_];
  const bool is_first = submitted_ == 0;
  // A file that is known already may have been read in part, which is checked only at its turn.
  if (!is_first && positions_.find(file.name) != nullptr) return false;
  std::optional<Split> split;
  try {
    const bool is_whole = file.submitted == 0 && (is_untouched || !is_first) && stays_whole(file, work);
    if (!is_whole && lacks_groups(file)) return false;
    split = next_split(file, is_whole, work.content);
    if (!split && !is_first) return false;
  } catch (const Error&) {  // the source gets the error again at the file's turn
    split.reset();
  }
  // The file gets no further split, so the next call continues with the file after it.
  if (!split || split->count == Split::kAll) ++submitted_;
  if (!split) return true;
  // A range of records is assumed to have its share of the file's bytes.
  auto bytes = static_cast<double>(file.version.size);
  if (file.submitted > 0)
    bytes *= static_cast<double>(file.submitted - split->first) / static_cast<double>(file.ends.back());
  batch->load += load_of(batch->bytes.emplace_back(bytes + kBytesOfOpening));
  work.bytes += bytes;
  file.splits.push_back({batch, work.splits.size(), split->first});
  work.splits.push_back(*std::move(split));
  return true;
}

// Returns a whole small file, or the next range of a file with groups. Returns nothing if workers get no further split
// of this file.
std::optional<Split> FileQueue::next_split(File& file, bool is_whole, std::string& content) const {
  Split split{.path = pattern_.path_of(file.name), .version = file.version, .first = file.submitted};
  const auto open = [&split] {
    auto opened = split.open();
    if (!opened) throw FileError("'" + split.path + "' has changed");
    return opened;
  };
  const bool has_groups = setup_.make_reader && ahead_.workers_see_files();
  const double load = load_of(static_cast<double>(file.version.size));
  // A small file becomes one split. If the workers cannot see it, the task brings its bytes along.
  if (is_whole) {
    if (pattern_.is_of_objects() || ahead_.workers_see_files()) return split;
    const std::string bytes = open()->bytes_at(0, file.version.size);
    if (bytes.size() != file.version.size) return std::nullopt;
    content += bytes;
    split.is_sent = true;
    return split;
  }
  if (!has_groups) return std::nullopt;
  if (file.ends.empty() && !pattern_.is_of_objects()) set_groups(file, *open_reader(setup_, open()));
  const auto end = std::ranges::upper_bound(file.ends, split.first);
  if (end == file.ends.end()) return std::nullopt;
  // Divide the rest of the group into equal splits of at most `most` records, and take the first of them.
  double most = static_cast<double>(file.ends.back()) / load;
  if (!load_per_byte_) most = std::min(most, kMostUnmeasuredRecords);
  const std::uint64_t left = *end - split.first;
  file.submitted += left / std::clamp<std::uint64_t>(
                               static_cast<std::uint64_t>(std::ceil(static_cast<double>(left) / most)), 1, left);
  if (file.submitted < file.ends.back()) split.count = file.submitted - split.first;
  return split;
}

// Estimates the load of reading these bytes. A worker reads only some columns of a file with groups, so the size of
// such a file is no limit. Neither is that of an object, whose bytes are never sent.
double FileQueue::load_of(double bytes) const {
  const auto block = static_cast<double>(block_sizes().most);
  if (!load_per_byte_) return bytes / (2 * block);
  return bytes * (pattern_.is_of_objects() || (setup_.make_reader && ahead_.workers_see_files())
                      ? *load_per_byte_
                      : std::max(*load_per_byte_, 1 / (8 * block)));
}

std::optional<Found> FileQueue::next(std::uint64_t& records) {
  std::list<SubmittedSplit>& splits = files_.front().splits;
  if (splits.empty() || records < splits.front().from) return std::nullopt;
  SubmittedSplit& split = splits.front();
  Batch& batch = *split.batch;
  // The source has read past the start of this split itself, so its results would repeat records.
  if (records > split.from) batch.drop();
  if (const auto wait = ahead_.poll(batch, [&] { review(batch); })) return wait;
  const std::vector<BlockReport::SplitEnd>& reached = batch.report().split_ends;
  const BlockReport::SplitEnd done = split.index < reached.size() ? reached[split.index] : BlockReport::SplitEnd();
  // Take the next part of the split. If the worker has left it undone, the source reads its records. If claim() fails,
  // the task is dropped, and the source asks again.
  if (const BlockReport::Part* const part = batch.take_part(done.end_of_parts)) {
    if (part->is_done && !batch.claim()) return Found{Found::Kind::kBusy};
    split.from += part->records;
    if (!part->is_done) return std::nullopt;
    records = split.from;
    return batch.results(part->first_line);
  }
  // The split is used up. Either the file ends here, or the workers have room for another task.
  splits.pop_front();
  if (done.ends_file) return Found();
  submit(records, false);
  return Found{Found::Kind::kBusy};
}

// Learns the load per byte from the time and the results of a finished task.
void FileQueue::review(Batch& batch) {
  const BlockReport& report = batch.report();
  const std::size_t splits = std::min(report.split_ends.size(), batch.bytes.size());
  if (splits == 0 || report.parts.empty()) return;
  const auto results = static_cast<double>(report.unpacked_bytes);
  const double of_limits =
      std::max(results / kMostResultBytesOfBlock, static_cast<double>(std::max<std::int64_t>(report.nanoseconds, 1)) /
                                                      static_cast<double>(block_sizes().longest_task.count()));
  // The factor 2 makes a load of 1 use half of the limits, which leaves room for a wrong estimate.
  const double bytes =
      std::accumulate(batch.bytes.begin(), batch.bytes.begin() + static_cast<std::ptrdiff_t>(splits), 0.0);
  load_per_byte_ = 2 * of_limits / bytes;
  result_load_per_byte_ = 2 * results / kMostResultBytesOfBlock / bytes;
  // The source reaches the first records of a task at no cost.
  has_left_records_ =
      !std::all_of(report.parts.begin() + 1, report.parts.end(), std::mem_fn(&BlockReport::Part::is_done));
}

}  // namespace penstock::detail
