// Queues the next files of a source. If scatter() follows the source, workers read these files ahead, so that they are
// not idle at the end of each file.
//
// A task gets several small files, one medium file, or a range of the records of a file with groups, such as the row
// groups of Parquet. The share of one file in a task is a split. A large text file is left to its TextBlocks. The
// source itself reads each record that a worker has not done.
//
// A group is divided only if it is too much for one task. Its splits are submitted in order, so each worker continues
// in it (client/blocks/paused_readers.hpp).
//
// Objects get longer tasks, in which a worker fetches one while it parses another. Even a large text stays whole if
// that keeps the workers busy, because its blocks would need several round trips of the source before they begin.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/sources/folder/file_discovery.hpp"

namespace penstock::detail {

// The files that were taken from a FileDiscovery, in the order of reading. The source emits only the records of the
// first one, so the results of workers keep their order. Not thread-safe.
class FileQueue {
 public:
  // All arguments must outlive the queue.
  FileQueue(const FileSetup& setup, const FilePattern& pattern, const FilePositions& positions,
            FileDiscovery& discovery)
      : setup_(setup), pattern_(pattern), positions_(positions), discovery_(discovery) {}

  // Returns the first file, or null if no file is ready.
  const ArrivedFile* front();
  // Opens the first file. Returns null if it is gone.
  std::shared_ptr<FollowedFile> open();
  // Notes the version with which the first file was opened. If it has changed, the splits of that file are dropped.
  void set_version(const FileStamp& version);
  void pop();
  std::uint64_t bytes() const { return bytes_; }

  // In the following functions, `records` is the number of records of the first file that were emitted.

  // Gives the workers more tasks. `is_untouched` says that the source has not begun to read the first file.
  void submit(std::uint64_t records, bool is_untouched);
  // Begins to fetch the objects that the source will probably read itself.
  void fetch_ahead(std::uint64_t records);
  // Returns the call to wait for before take_reader(), or null.
  BackgroundCall* pending_reader();
  // Returns a reader of the first file, which open() has returned.
  std::unique_ptr<FileReader> take_reader(const std::shared_ptr<FollowedFile>& file);
  // Says that a worker has done records of the first file.
  void note_results() {
    own_bytes_ = 0;
    files_.front().has_results = true;
  }
  bool has_splits() const { return !files_.front().splits.empty(); }
  // Returns the next results of a worker, or the reason to wait for them. Returns no value if the source must read the
  // next record, and kNothing at the end of the file.
  std::optional<Found> next(std::uint64_t& records);
  // The number of records in the first file, or 0 if it has no groups or they are not known.
  std::uint64_t all_records() const { return files_.front().ends.empty() ? 0 : files_.front().ends.back(); }

 private:
  // One task with its splits. Its *load* estimates its work, where 1 is the most time or the most results that a task
  // should have.
  struct Batch : ReadAhead::Task {
    std::vector<double> bytes;  // the estimated size of each split
    double load = 0;
  };
  // The input of a task that is being put together.
  struct Work {
    std::vector<Split> splits;
    std::string content;  // the bytes of the files that are sent, because the workers cannot see them
    double bytes = 0;
    double fair_share = 0;  // each thread of the workers should get so many of the bytes that are left
  };
  // The share of one file in a task. `index` is its position among the splits of that task.
  struct SubmittedSplit {
    std::shared_ptr<Batch> batch;
    std::size_t index;
    std::uint64_t from;  // the source reads the records before this one
  };
  // Makes the reader of an object with groups beside the loop, because that reads its footer.
  struct Opening {
    Opening(const FileSetup& setup, const std::shared_ptr<FollowedFile>& file)
        : call([this, &setup, file](const std::stop_token& /*stop*/) { reader = open_reader(setup, file); }) {}

    std::unique_ptr<FileReader> reader;
    BackgroundCall call;
  };
  struct File : ArrivedFile {
    std::vector<std::uint64_t> ends = {};  // the number of records up to the end of each group
    std::uint64_t submitted = 0;           // the records before this one need no further split
    std::list<SubmittedSplit> splits = {};
    bool has_results = false;
    // An object is opened before its turn, to fetch its first bytes.
    std::shared_ptr<FollowedFile> object = {};
    std::unique_ptr<Opening> opening = {};
  };

  bool add_file();
  // Returns the file at this position of the queue, or null if no further one is ready.
  File* file_at(std::size_t index) { return index < files_.size() || add_file() ? &files_[index] : nullptr; }
  const std::shared_ptr<FollowedFile>& object_of(File& file) const;
  Opening& opening_of(File& file) const;
  bool lacks_groups(File& file);
  bool stays_whole(const File& file, const Work& work) const;
  bool is_full(const Batch& batch, const Work& work) const;
  static void set_groups(File& file, const FileReader& reader);
  // Cancels the tasks that have splits of the first file.
  void drop_splits();
  bool add_split(const std::shared_ptr<Batch>& batch, Work& work, bool is_untouched);
  std::optional<Split> next_split(File& file, bool is_whole, std::string& content) const;
  double load_of(double bytes) const;
  void review(Batch& batch);

  const FileSetup& setup_;
  const FilePattern& pattern_;
  const FilePositions& positions_;
  FileDiscovery& discovery_;
  std::deque<File> files_;
  std::size_t submitted_ = 0;  // the number of leading files that get no more splits
  std::uint64_t bytes_ = 0;
  ReadAhead ahead_{setup_};
  // This is learned from finished tasks, and has no value before the first one.
  std::optional<double> load_per_byte_;
  double result_load_per_byte_ = 0;  // This is the same without regard to the time.
  bool has_left_records_ = false;    // The last task has left a record to the source, such as a bad one.
  std::uint64_t own_bytes_ = 0;      // The source has read so many bytes itself since the last results of a worker.
};

}  // namespace penstock::detail
