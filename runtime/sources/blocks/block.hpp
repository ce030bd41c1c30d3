// A block is a part of a file that a worker parses, and to whose records it applies the functions after scatter().
//
// It passes these steps:
// - The task gets the parser, and all nodes after scatter() that need nothing but the element (client/blocks/pipeline.hpp).
// - The source cuts at a likely end of a record, and sends the state of its parser along. For a plain file it sends
//   offsets, and each worker checks that it sees the same file (sources/blocks/text_blocks.hpp, sources/blocks/read_ahead.hpp).
// - The worker divides the block into parts that it has done, and parts with anything unusual
//   (client/blocks/block_run.cpp, client/blocks/step_runner.hpp).
// - The worker folds the records between two moments at which results are due (client/blocks/epochs.hpp).
// - The source uses a part only if its parser has reached that byte in the assumed state. It reads all other parts
//   itself (sources/blocks/text_blocks.cpp).
// - The results take slots in the gate, in order with other elements, and skip the nodes that the worker has applied
//   (client/blocks/parcel.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/graph/delivery.hpp"
#include "runtime/files/followed_file.hpp"

namespace penstock::detail {

// A worker then leaves the rest of the block to the source.
inline constexpr std::size_t kMostResultBytesOfBlock = std::size_t{16} << 20;

// Makes this process reuse the memory of one block for the next. Thread-safe.
void keep_memory_of_blocks();

// A range of one version of a file. A worker reads it itself, if it sees the same file.
struct Split {
  static constexpr std::uint64_t kAll = std::numeric_limits<std::uint64_t>::max();

  // The bytes from `offset` to the position of the file. The source must keep the file open, and then it may grow.
  static Split before_position(const FollowedFile& file, std::uint64_t offset);
  // Returns null unless the path leads to the same file here. `folder` is the working folder of the source.
  std::shared_ptr<FollowedFile> open(const std::string& folder = "") const;

  std::string path;  // as the source has found it
  FileStamp version = {};
  std::uint64_t first = 0;
  std::uint64_t count = kAll;
  bool is_sent = false;  // the task has its bytes, after those of the splits before it
  // These are for before_position().
  std::string kernel = {};  // differs between machines and their boots
  std::string last_bytes = {};
};

// The work of a task.
struct BlockHead {
  static BlockHead of(std::vector<Split> splits, std::optional<std::string> notes = {});

  std::vector<Split> splits;
  // With the notes of FileParser::block_start(), it has one split, which counts bytes. Otherwise its splits count records.
  std::optional<std::string> notes;
  std::string folder;  // the working folder of the source
};

struct BlockReport {
  // The worker leaves everything unusual to the source, such as a bad row, a header or a function that throws.
  struct Part {
    bool is_done = false;
    std::uint64_t bytes = 0;
    std::uint64_t lines = 0;
    std::uint64_t records = 0;
    std::uint64_t result_bytes = 0;
    // As the worker counts. The records begin in this line or row, or up to `lines` later.
    std::uint64_t first_line = 0;
  };

  std::vector<Part>
      parts;  // from the start of the block. The source reads the rest, or everything if the task has failed.
  std::int64_t nanoseconds = 0;
  std::int64_t wanted_nanoseconds = 0;  // a block should take so long, or its results are too much work for the client
  std::uint64_t unpacked_bytes = 0;     // of the results, as they count for kMostResultBytesOfBlock
  bool is_unseen = false;               // the worker does not see the file

  struct Piece {
    std::uint64_t end_of_parts = 0;
    bool ends_file = false;  // nothing follows its parts
  };
  std::vector<Piece> pieces;  // for each split of records that the worker has come to
};

// Its destructor cancels it.
class BlockTask {
 public:
  virtual ~BlockTask() = default;

  virtual bool is_ready() const = 0;
  // Calls it once, on any thread.
  virtual void when_ready(absl::AnyInvocable<void()> then) = 0;
  // These require is_ready().
  virtual const BlockReport& report() = 0;
  // Call it for the done parts in order, before the source moves past each. After true, push() must follow.
  // After false the task is useless, for example because another thread has just destroyed a sink.
  virtual bool claim(std::size_t part) = 0;
  // Passes the results of that part on, after the elements that the source has emitted. `origin` is that of its first line.
  virtual void push(std::size_t part, OriginId origin, Delivery& delivery) = 0;
};

class BlockRoute {
 public:
  virtual ~BlockRoute() = default;

  // Whether the elements are quick and small enough for now. It may ask the cluster for workers.
  virtual bool is_suitable() = 0;
  // Withdraws that request, because the source has ended or stopped.
  virtual void withdraw() = 0;
  virtual std::size_t threads() const = 0;  // of all workers
  virtual std::unique_ptr<BlockTask> submit(const BlockHead& head, const std::string& bytes) = 0;
};

}  // namespace penstock::detail
