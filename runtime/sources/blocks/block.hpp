// Parsing all records in the client would limit the speed of a job. So a source before scatter() lets workers read
// *blocks*. A block is a part of a file that a worker parses, and to whose records it applies the functions after
// scatter(). This file has the request for a block (BlockHead), the worker's answer (BlockReport), and the interfaces
// through which the source runs such tasks in the client library (BlockExecutor, BlockTask).
//
// A block of a live source such as Kafka consists of runs of messages (sources/runs/run_source.hpp).
//
// A block passes these stations:
// - The task gets the parser, and the steps of the nodes after scatter() (client/blocks/pipeline.hpp).
// - The source cuts at a likely end of a record, and sends the state of its parser along. For a plain file it sends
//   offsets, and each worker checks that it sees the same file (sources/blocks/text_blocks.hpp,
//   sources/blocks/read_ahead.hpp).
// - The worker divides the block into parts that it has done, and parts with anything unusual
//   (client/blocks/block_run.cpp, client/blocks/step_runner.hpp).
// - For a window, the worker combines records into partial results, such as a sum for each key. It begins new ones
//   whenever its watermark makes results due, for example by closing a window (client/blocks/watermark_intervals.hpp).
// - The source uses a part only if its own parser has reached the part's first byte, in the state that the worker has
//   assumed. It reads all other parts itself (sources/blocks/text_blocks.cpp).
// - The results take slots in the in-flight limit of scatter(), in order with other elements. They skip the nodes that
//   the worker has applied (client/blocks/block_output.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/graph/delivery.hpp"
#include "runtime/files/background_call.hpp"
#include "runtime/files/input_file.hpp"

namespace penstock::detail {

// A worker leaves the rest of a block to the source when the results have this size.
inline constexpr std::size_t kMostResultBytesOfBlock = std::size_t{16} << 20;

// Makes this process reuse the memory of one block for the next. It is thread-safe.
void keep_memory_of_blocks();

// A range of one version of a file. A worker reads it itself, if it sees the same file.
struct Split {
  static constexpr std::uint64_t kAll = std::numeric_limits<std::uint64_t>::max();

  // Returns the split from `offset` to the position of the file. The source must keep the file open, and then it may
  // grow.
  static Split before_position(const InputFile& file, std::uint64_t offset);
  // Returns null unless the path leads to the same file here. `folder` is the working folder of the source. An object is
  // checked only when it is read.
  std::shared_ptr<InputFile> open(const std::string& folder = "") const;

  std::string path;  // The source has found the file under this path.
  FileStamp version = {};
  // The range counts bytes or records: see BlockHead::notes.
  std::uint64_t first = 0;
  std::uint64_t count = kAll;
  bool is_sent = false;  // The task has the bytes of the split, after those of the earlier splits.
  // Only before_position() sets the next two members.
  std::string kernel = {};  // This id differs between machines and between their boots.
  // These are the last bytes of the range, by which a worker checks that it sees the same content.
  std::string last_bytes = {};
};

// Tells a task which splits it must read.
struct BlockHead {
  static BlockHead of(std::vector<Split> splits, std::optional<std::string> notes = {});

  std::vector<Split> splits;
  // The notes are the state in which the worker's parser must begin, from FileParser::block_start(). With them, the
  // head has one split, which counts bytes. Without them, the splits count records.
  std::optional<std::string> notes;
  std::string folder;  // This is the working folder of the source.

  // A live source sends runs instead of splits (sources/runs/run_source.hpp). The task has their bytes.
  struct Run {
    std::string notes;
    std::uint64_t bytes = 0;
  };
  std::vector<Run> runs = {};
};

// Tells the source which parts of a block a worker has done, and what that has cost.
struct BlockReport {
  // Consecutive records that the worker has either all done, or all left to the source. It leaves everything unusual,
  // such as a bad row, a header or a function that throws.
  struct Part {
    bool is_done = false;
    std::uint64_t bytes = 0;
    std::uint64_t lines = 0;
    std::uint64_t records = 0;
    std::uint64_t result_bytes = 0;
    // Each record of the part begins in a line or row from `first_line` to `first_line + lines`. In a text, these are
    // not the line numbers of the file, because the worker has not read the lines before its block. So the client finds
    // a record's origin from the distance between its line and `first_line`.
    std::uint64_t first_line = 0;
  };

  // The parts begin at the start of the block. The source reads the rest, or everything if the task has failed.
  std::vector<Part> parts;
  // The time that the block has cost the worker. The source chooses the size of later blocks from it.
  std::int64_t nanoseconds = 0;
  // The time that the worker recommends for a block, so that its results are little work for the client in comparison.
  // It grows with the number of partial results to merge, and is longest if a step asks for large blocks.
  std::int64_t wanted_nanoseconds = 0;
  // The size of the results before sinks compress them. kMostResultBytesOfBlock applies to this size.
  std::uint64_t unpacked_bytes = 0;
  bool is_unseen = false;     // The worker does not see the file.
  std::string storage_error;  // This says why the worker could not read an object, unless the object has changed.

  struct SplitEnd {
    // The parts before this index belong to this split or to earlier ones.
    std::uint64_t end_of_parts = 0;
    bool ends_file = false;  // Nothing follows the parts of the split in its file.
  };
  std::vector<SplitEnd> split_ends;  // Each run or split of records that the worker has reached has one entry.
};

// The task of one block, as its source sees it. The destructor cancels the task.
class BlockTask : public Awaited {
 public:
  // The following functions require is_ready().
  virtual const BlockReport& report() = 0;
  // Reserves the results of a part. Call it for the done parts in order, before the source moves past each. If it
  // returns true, push() must follow. If it returns false, the task is useless, for example because another thread has
  // just destroyed a sink.
  virtual bool claim(std::size_t part) = 0;
  // Passes the results of the claimed part on, after the elements that the source has emitted. `origin` is that of its
  // first line, and so is the token of the delivery.
  virtual void push(std::size_t part, OriginId origin, Delivery& delivery) = 0;
};

// Runs the blocks of one source on workers. The client implements it, and only the thread of the source calls it. A
// source gets another executor when the nodes after it need other work, and then it drops the tasks of the earlier one.
class BlockExecutor {
 public:
  virtual ~BlockExecutor() = default;

  // Returns whether the elements are quick and small enough for now. It may ask the cluster for workers.
  virtual bool is_suitable() = 0;
  // Withdraws the request for workers, because the source has ended or stopped.
  virtual void withdraw() = 0;
  // Returns the number of threads of all workers.
  virtual std::size_t threads() const = 0;
  // Returns false for a while after a worker could not read an object, for example because it has no credentials.
  virtual bool workers_read_objects() const = 0;
  // Notes that the source parses text itself, because it has found no point in it at which a worker could begin.
  virtual void note_lack_of_start() = 0;
  // Starts a task. `bytes` is the content of the splits that have is_sent.
  virtual std::unique_ptr<BlockTask> submit(const BlockHead& head, const std::string& bytes) = 0;
};

}  // namespace penstock::detail
