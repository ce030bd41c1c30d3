// Queues the next files of a source. If scatter() follows the source, workers read these files ahead, so that they are
// not idle at the end of each file.
//
// A task gets several small files, one medium file, or a range of the records of a file with groups, such as the row
// groups of Parquet. The share of one file in a task is a split. A large text file is left to its TextBlocks. The
// source itself reads each record that a worker has not done.
//
// A group is divided only if it is too much for one task. Its splits are submitted in order, so each worker continues
// in it (client/blocks/paused_readers.hpp).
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
// first one, so the results of workers keep their order. DiskQueue and ObjectQueue open the files, and decide about the
// size of the tasks. Not thread-safe.
class FileQueue {
 public:
  virtual ~FileQueue() = default;

  // Returns the first file, or null if no file is ready.
  const ArrivedFile* front();
  // Opens the first file. Returns null if it is gone.
  virtual std::shared_ptr<InputFile> open() = 0;
  // Notes the version with which the first file was opened. If it has changed, the splits of that file are dropped.
  void set_version(const FileStamp& version);
  void pop();
  std::uint64_t bytes() const { return bytes_; }

  // In the following functions, `records` is the number of records of the first file that were emitted.

  // Gives the workers more tasks. `is_untouched` says that the source has not begun to read the first file.
  void submit(std::uint64_t records, bool is_untouched);
  // Begins to fetch the files that the source will probably read itself.
  virtual void fetch_ahead(std::uint64_t /*records*/) {}
  // Returns the call to wait for before take_reader(), or null.
  virtual BackgroundCall* pending_reader() { return nullptr; }
  // Returns a reader of the first file, which open() has returned.
  std::unique_ptr<FileReader> take_reader(const std::shared_ptr<InputFile>& file);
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

 protected:
  // A task gets further splits until it has this load.
  static constexpr double kLoadOfBatch = 1.0 / 16;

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
  // The data that a subclass has fetched for a file before its turn.
  struct Fetched {
    virtual ~Fetched() = default;
  };
  struct File : ArrivedFile {
    std::vector<std::uint64_t> ends = {};  // the number of records up to the end of each group
    std::uint64_t submitted = 0;           // the records before this one need no further split
    std::list<SubmittedSplit> splits = {};
    bool has_results = false;
    std::unique_ptr<Fetched> fetched = {};
  };

  // All arguments must outlive the queue.
  FileQueue(const FileSetup& setup, const FilePattern& pattern, const FilePositions& positions,
            FileDiscovery& discovery)
      : setup_(setup), pattern_(pattern), positions_(positions), discovery_(discovery) {}

  virtual std::unique_ptr<FileReader> reader_of(File& file, const std::shared_ptr<InputFile>& opened) = 0;
  // Sets the ends of the file if workers read its groups. Returns false if they have yet to arrive.
  virtual bool find_groups(File& file) = 0;
  // Appends the bytes of a whole file to `content` if the task must bring them along. Returns false if that fails.
  virtual bool add_content(Split& /*split*/, std::string& /*content*/) const { return true; }
  // Returns whether one split should have the whole file.
  virtual bool stays_whole(const File& file, const Work& work) const = 0;
  virtual bool is_full(const Batch& batch, const Work& work) const = 0;
  // Returns the load that the results of the task will probably cause.
  virtual double result_load_of(const Batch& batch, const Work& work) const = 0;
  // Returns a bound for the measured load, which limits the bytes of a task.
  virtual double least_load_per_byte() const { return 0; }

  // Returns the file at this position of the queue, or null if no further one is ready.
  File* file_at(std::size_t index) { return index < files_.size() || add_file() ? &files_[index] : nullptr; }
  // Returns the split that has the rest of the file.
  Split split_of(const File& file) const {
    return {.path = pattern_.path_of(file.name), .version = file.version, .first = file.submitted};
  }
  bool workers_read_groups() const { return setup_.make_reader && ahead_.workers_see_files(); }
  static void set_groups(File& file, const FileReader& reader);
  // Estimates the load of reading these bytes.
  double load_of(double bytes) const;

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

 private:
  bool add_file();
  // Cancels the tasks that have splits of the first file.
  void drop_splits();
  bool add_split(const std::shared_ptr<Batch>& batch, Work& work, bool is_untouched);
  std::optional<Split> next_split(File& file, bool is_whole, std::string& content) const;
  void review(Batch& batch);
};

}  // namespace penstock::detail
