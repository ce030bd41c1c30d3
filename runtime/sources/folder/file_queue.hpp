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
// first one, so the results of workers keep their order. Not thread-safe.
class FileQueue {
 public:
  // All arguments must outlive the queue.
  FileQueue(const FileSetup& setup, const FilePattern& pattern, const FilePositions& positions,
            FileDiscovery& discovery)
      : setup_(setup), pattern_(pattern), positions_(positions), discovery_(discovery) {}

  // Returns the first file, or null if no file is ready.
  const ArrivedFile* front();
  // Notes the version with which the first file was opened. If it has changed, the splits of that file are dropped.
  void set_version(const FileStamp& version);
  void pop();
  std::uint64_t bytes() const { return bytes_; }

  // In the following functions, `records` is the number of records of the first file that were emitted.

  // Gives the workers more tasks. `is_untouched` says that the source has not begun to read the first file.
  void submit(std::uint64_t records, bool is_untouched);
  bool has_splits() const { return !files_.front().splits.empty(); }
  // Returns the next results of a worker, or the reason to wait for them. Returns no value if the source must read the
  // next record, and kNothing at the end of the file.
  std::optional<Found> next(std::uint64_t& records);
  // The number of records in the first file, or 0 if it has no groups or they are not known.
  std::uint64_t all_records() const { return files_.front().ends.empty() ? 0 : files_.front().ends.back(); }
  void set_groups(const FileReader& reader) { set_groups(files_.front(), reader); }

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
  };
  // The share of one file in a task. `index` is its position among the splits of that task.
  struct SubmittedSplit {
    std::shared_ptr<Batch> batch;
    std::size_t index;
    std::uint64_t from;  // the source reads the records before this one
  };
  struct File : ArrivedFile {
    std::vector<std::uint64_t> ends = {};  // the number of records up to the end of each group
    std::uint64_t submitted = 0;           // the records before this one need no further split
    std::list<SubmittedSplit> splits = {};
  };

  bool add_file();
  static void set_groups(File& file, const FileReader& reader);
  // Cancels the tasks that have splits of the first file.
  void drop_splits();
  bool add_split(const std::shared_ptr<Batch>& batch, Work& work, bool is_untouched);
  std::optional<Split> next_split(File& file, bool is_untouched, std::string& content) const;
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
};

}  // namespace penstock::detail
