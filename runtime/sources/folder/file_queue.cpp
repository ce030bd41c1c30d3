// Gives the next files of a source to workers, and hands out their results in order. It sizes the tasks by their
// *load*, an estimate of their work that it learns from finished tasks. A load of 1 is the most that a task should
// have.
#include "runtime/sources/folder/file_queue.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

namespace penstock::detail {
namespace {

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

std::unique_ptr<FileReader> FileQueue::take_reader(const std::shared_ptr<InputFile>& file) {
  std::unique_ptr<FileReader> reader = reader_of(files_.front(), file);
  set_groups(files_.front(), *reader);
  return reader;
}

void FileQueue::set_version(const FileStamp& version) {
  File& file = files_.front();
  if (file.version == version) return;
  drop_splits();
  bytes_ += version.size - file.version.size;
  file.version = version;
  file.ends.clear();
  file.fetched.reset();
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
    while (has_more && work.splits.size() < kMostSplitsInBatch && !is_full(*batch, work))
      has_more = add_split(batch, work, is_untouched);
    if (work.splits.empty()) return;
    // A load of 1 stands for half of the limit on results. Before the first measurement, expect the whole limit.
    const double share_of_limit = load_per_byte_ ? result_load_of(*batch, work) / 2 : 1;
    ahead_.submit(batch, executor, BlockHead::of(std::move(work.splits)), work.content,
                  share_of_limit * kMostResultBytesOfBlock);
  }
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
    if (!is_whole && !find_groups(file)) return false;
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
  Split split = split_of(file);
  const double load = load_of(static_cast<double>(file.version.size));
  if (is_whole) return add_content(split, content) ? std::optional(std::move(split)) : std::nullopt;
  if (!workers_read_groups()) return std::nullopt;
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

double FileQueue::load_of(double bytes) const {
  if (!load_per_byte_) return bytes / (2 * static_cast<double>(block_sizes().most));
  return bytes * std::max(*load_per_byte_, least_load_per_byte());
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
