// A large file is read much faster if workers parse its blocks than if the client parses it and sends single elements.
// But not every graph allows that. The planner decides it when a file source before scatter() asks. If a large file is
// parsed in the client, the planner logs a warning that tells the user why, and what to change.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "penstock/detail/remote_stream.hpp"
#include "runtime/sources/blocks/block.hpp"

namespace penstock::detail {

// Each scatter() owns one planner. Blocks need four things: a source that feeds only this scatter(), nodes whose work a
// worker can do (pipeline.hpp), workers that are ready, and an in-flight limit that suits blocks. Each check returns
// its *obstacle*, which is a text with a cause and a remedy. The warning shows the obstacles that have made the
// decision, so the two cannot disagree.
class BlockPlanner {
 public:
  // The reason why the source reads records itself, although its graph allows blocks.
  enum class Setback : std::uint8_t {
    // The workers do what they get. They may have left the rest of some blocks to the source, because they were short
    // of time or the parser has learned something new. That passes, and the user can do nothing about it.
    kNone,
    kNeverAsked,  // The source has not asked for an executor, because workers cannot read its kind of input.
    kNoStart,     // See BlockExecutor::note_lack_of_start().
    kBadRecords,
    kFailedTask,
  };

  BlockPlanner(Scatter& scatter, PortPtr port);

  // Returns the executor that runs the blocks of this source, or null if there is an obstacle. It implements
  // BlockTaker::block_executor(), and logs each new plan at the debug level.
  std::shared_ptr<BlockExecutor> executor_for(NodeBase& source, const FileSetup& setup);

  // The executor calls the next four functions, on the thread of the source.
  bool gate_suits_blocks() const;
  void set_lacks_workers(bool lacks);
  void set_setback(Setback latest) { setback_ = latest; }
  void count_records_of_block(std::size_t records) { records_of_blocks_ += records; }

  // scatter() calls it whenever it has sent another `elements` elements outside of blocks. It warns if their tasks are
  // quick and they come from a finite file, unless blocks have brought more records meanwhile. It is thread-safe.
  void review_single_elements(std::size_t elements);

 private:
  std::string obstacle_of_input(NodeBase& source) const;
  const char* obstacle_of_gate() const;
  std::string first_obstacle(NodeBase& source, bool has_lacked_workers) const;

  Scatter& scatter_;
  const PortPtr port_;
  std::weak_ptr<BlockExecutor> executor_;
  std::string obstacle_ PENSTOCK_GUARDED_BY(shape_mutex());  // This is why the source has got no executor.
  // This says that workers are missing now. has_lacked_workers_ says that they were missing at any time since the last
  // review_single_elements().
  std::atomic<bool> lacks_workers_{false};
  // The source pauses its blocks after a setback, so this stays until the next block tells otherwise.
  std::atomic<Setback> setback_{Setback::kNeverAsked};
  // Each review resets these two members.
  std::atomic<std::size_t> records_of_blocks_{0};
  std::atomic<bool> has_lacked_workers_{false};
};

}  // namespace penstock::detail
