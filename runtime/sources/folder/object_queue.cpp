// Fetches objects ahead for a FileQueue, and chooses how much of them a task gets.
#include "runtime/sources/folder/object_queue.hpp"

#include <algorithm>
#include <utility>

#include "runtime/sources/inputs/source_pattern.hpp"

namespace penstock::detail {
namespace {

constexpr double kLoadOfObjectBatch = 1.0 / 2;
// Before the first measurement, an object of text may stay whole up to so many times the usual size of a block.
constexpr double kMostUnmeasuredBlocks = 128;

}  // namespace

ObjectQueue::FetchedObject& ObjectQueue::fetched_of(File& file) const {
  if (!file.fetched) {
    auto fetched = std::make_unique<FetchedObject>();
    fetched->object = std::make_shared<OpenObject>(pattern_.path_of(file.name), file.version, object_reader_of(setup_));
    file.fetched = std::move(fetched);
  }
  return static_cast<FetchedObject&>(*file.fetched);
}

BackgroundCall& ObjectQueue::opening_of(File& file) const {
  FetchedObject& fetched = fetched_of(file);
  if (fetched.opening) return *fetched.opening;
  return fetched.opening.emplace([&fetched, &setup = setup_](const std::stop_token& /*stop*/) {
    fetched.reader = open_reader(setup, fetched.object);
  });
}

BackgroundCall* ObjectQueue::pending_reader() {
  return setup_.make_reader ? opening_of(files_.front()).pending() : nullptr;
}

std::unique_ptr<FileReader> ObjectQueue::reader_of(File& file, const std::shared_ptr<InputFile>& opened) {
  FetchedObject& fetched = fetched_of(file);
  if (!fetched.opening) return open_reader(setup_, opened);
  fetched.opening->get();
  return std::move(fetched.reader);
}

// Workers may take over at any moment, and then these bytes are wasted. So a source with workers fetches only a share
// of what it has lately read itself.
void ObjectQueue::fetch_ahead(std::uint64_t records) {
  const std::uint64_t most = setup_.find_executor()
                                 ? std::clamp(own_bytes_ / 8, ObjectStream::kLeastAhead, ObjectStream::kMostAhead)
                                 : ObjectStream::kMostAhead;
  std::uint64_t left = most;
  for (std::size_t index = records > 0 ? 1 : 0; index <= kMostObjectsAhead && left > 0; ++index) {
    File* const file = file_at(index);
    if (file == nullptr || !file->splits.empty()) return;
    // The thread of an opening uses its object. A known file may need none of its first bytes.
    if (fetched_of(*file).opening || (index > 0 && positions_.find(file->name) != nullptr)) continue;
    const std::uint64_t fetched = fetch_start(setup_, *fetched_of(*file).object, left);
    if (index > 0) left -= fetched;
  }
}

// The next objects probably need their footers too.
bool ObjectQueue::find_groups(File& file) {
  if (!setup_.make_reader || !file.ends.empty()) return true;
  for (std::size_t ahead = 1; ahead <= kMostObjectsAhead / 4; ++ahead) {
    File* const next = file_at(submitted_ + ahead);
    if (next == nullptr) break;
    opening_of(*next);
  }
  BackgroundCall& opening = opening_of(file);
  if (!opening.is_ready()) return false;
  opening.get();
  if (const FileReader* const reader = fetched_of(file).reader.get()) set_groups(file, *reader);
  return true;
}

bool ObjectQueue::stays_whole(const File& file, const Work& work) const {
  if (!ahead_.workers_see_files()) return false;
  const auto bytes = static_cast<double>(file.version.size);
  const double load = load_of(bytes);
  if (setup_.make_reader) return load <= kLoadOfBatch || (load <= kLoadOfObjectBatch && bytes <= work.fair_share);
  const double blocks = bytes / static_cast<double>(block_sizes().most);
  const bool fits = load_per_byte_ ? load <= kPatienceForObjects / 2.0 && bytes * result_load_per_byte_ <= 1
                                   : blocks <= kMostUnmeasuredBlocks;
  // The blocks of a compressed object would pass through the source. Those of a plain one are better than a whole
  // object in which the source must parse its way to a bad record.
  const bool is_compressed = file.name.ends_with(".gz") || file.name.ends_with(".zst");
  return fits && (blocks <= 2 || (!has_left_records_ && (is_compressed || load <= 1 || bytes <= work.fair_share)));
}

// The tasks get shorter towards the end of the input, so that all workers finish together.
bool ObjectQueue::is_full(const Batch& batch, const Work& work) const {
  constexpr double kTasksInFairShare = 8;
  if (batch.load < kLoadOfBatch) return false;
  return batch.load >= kLoadOfObjectBatch || work.bytes * kTasksInFairShare >= work.fair_share;
}

}  // namespace penstock::detail
