// Lets workers process the records of a live source before scatter(). The runs that the input has now form a block, so no
// record waits for further ones while a worker is idle. A source that keeps up with a slow input emits each record itself.
//
// As with a file, the source emits all records that a worker has left to it, such as a bad message. So errors and dead
// letters do not depend on blocks. And the records of a block count as emitted only when its results enter the stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "runtime/sources/blocks/read_ahead.hpp"
#include "runtime/sources/runs/run_source.hpp"

namespace penstock::detail {

// Keeps the runs that a source has taken, in their order, with the tasks of their blocks. It is not thread-safe.
class RunQueue {
 public:
  // The queue takes no further block while it has this many records.
  static constexpr std::size_t kMostRecords = 32'768;

  // Both arguments must outlive this object.
  RunQueue(const FileSetup& setup, RunInput& input) : input_(input), ahead_(setup) {}

  // Returns kElement, kResults, kWait for a task, or kNothing if the input has no records now.
  Found next();
  // One of these functions must follow kElement or kResults. They work like those of SourceRun.
  Stamp take(void* record);
  Stamp pass_over(const Found& results);

 private:
  struct Entry {
    std::unique_ptr<SourceRun> run;
    std::size_t left;  // The run has this many records.
    std::size_t own;   // The source emits so many of them before it asks for the next part.
    std::shared_ptr<ReadAhead::Task> task = nullptr;
    std::size_t index = 0;  // The run has this position in the block.
  };

  void fill();
  const SourceRun* add_run(std::size_t most, bool is_for_block);
  bool add_block(const std::shared_ptr<BlockExecutor>& executor);
  void submit(const std::shared_ptr<BlockExecutor>& executor);
  std::optional<Found> next_part(Entry& entry);
  void review(const ReadAhead::Task& task);

  RunInput& input_;
  ReadAhead ahead_;
  std::deque<Entry> entries_;
  std::size_t records_ = 0;  // The entries have this many records together.
  // The last entries may still get further runs before they form a block.
  struct Open {
    std::size_t runs = 0;
    std::size_t records = 0;
    std::size_t bytes = 0;
  };
  Open open_;
  std::string content_;  // This keeps the memory of the last block.
  // After a block that has saved no work, the source takes `pause_` records without blocks.
  std::size_t pause_ = 0;
  std::size_t last_pause_ = 0;
};

}  // namespace penstock::detail
