// Lets a worker continue to read a file where an earlier task has stopped. block_run.cpp uses it for tasks that read a
// *split*, which is a range of records of a file.
//
// A large row group of a Parquet file needs many tasks, and a new reader would pass over all earlier pages of the
// group. So a task that has read the rows 0 to 999 leaves its reader here, and the task for the rows from 2000 on takes
// it and skips only 1000 rows.
#pragma once

#include <list>
#include <memory>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "runtime/sources/folder/file_reader.hpp"

namespace penstock::detail {

// Keeps the paused readers of one plan. It has at most one reader for each task that has run at the same time, and it
// is thread-safe.
class PausedReaders {
 public:
  struct Reader {
    Split rest;                              // The reader continues with these records.
    std::shared_ptr<const FileSetup> setup;  // The setup must outlive `rows`.
    std::unique_ptr<FileReader> rows;
    std::shared_ptr<InputFile> file = {};  // `rows` reads this file.
  };

  // Returns the nearest reader before the split. If there is none, it evicts the oldest one and returns null.
  std::unique_ptr<Reader> take(const Split& split) {
    const MutexLock lock(mutex_);
    std::unique_ptr<Reader>* best = nullptr;
    for (std::unique_ptr<Reader>& reader : readers_) {
      const Split& rest = reader->rest;
      if (rest.path != split.path || rest.version != split.version || rest.first > split.first) continue;
      if (best == nullptr || rest.first > (*best)->rest.first) best = &reader;
    }
    std::unique_ptr<Reader> taken = best != nullptr ? std::move(*best) : nullptr;
    if (!taken && !readers_.empty()) readers_.pop_front();
    readers_.remove(nullptr);
    return taken;
  }

  void put(std::unique_ptr<Reader> reader) {
    const MutexLock lock(mutex_);
    readers_.push_back(std::move(reader));
  }

 private:
  Mutex mutex_;
  std::list<std::unique_ptr<Reader>> readers_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
