// When a worker has processed a block of a file, the client must give its results to the right nodes: partial sums to a
// window, encoded rows to a sink, and so on. BlockOutput does that. The executor (executor.hpp) makes one for each
// *part*, which is a range of records that the worker has completed.
//
// A *step* stands for one node in the task of the block, and the steps form a tree (pipeline.hpp). A *section* has the
// results of one step. After event_time(), the worker divides a part further into *watermark intervals*
// (watermark_intervals.hpp), and each of these gets a BlockOutput too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "client/blocks/block_results.hpp"
#include "client/blocks/pipeline.hpp"
#include "runtime/graph/errors/origins.hpp"
#include "runtime/graph/rows_in_flight.hpp"
#include "runtime/graph/tokens/token_run.hpp"

namespace penstock::detail {

// Has a section for each step, and carries these sections through the tree of steps.
//
// An output takes the way of its elements, and waits in each gate and queue there. So it keeps its position among the
// marks, and among the elements that the source has read itself. Each step gets its section at most once, on the thread
// on which its node would get the elements. Its delivery has the token of the part's first record. The functions throw Unavailable if the results cannot be decoded.
class BlockOutput final : public RowsInFlight, public std::enable_shared_from_this<BlockOutput> {
 public:
  // Describes the part of the block from which the results come.
  struct Block {
    std::shared_ptr<const BlockPipeline> pipeline;
    CellPtr owner;    // This cell owns the bytes of the sections.
    Duration each{};  // The worker has needed this time for each record.
    // The records of the part begin in `first_line`, or up to `lines` later, by the worker's count.
    std::uint64_t first_line = 0;
    std::uint64_t lines = 0;
    OriginId origin = 0;  // This is the origin of the first line.
  };

  // Reads the sections of the steps from `first` to before `end`.
  BlockOutput(Block block, std::size_t first, std::size_t end, Decoder& in);

  // The executor calls the next two functions for the output of a part, in this order and on the thread of the source.
  // claim_sinks() registers the output with the sinks for which it has rows. It returns false if one of them was
  // destroyed, and then the output must not be sent. send() passes the output to the first step.
  bool claim_sinks() const;
  void send(NodeBase& source, OriginId origin, Delivery& delivery);

  // Writes the rows for a sink that is being destroyed, before the output has reached that sink.
  void before_dismantle(const NodeBase& sink) const override;

  // ---- for the steps
  const Block& block() const { return block_; }
  // Reads the SentLine of an element, and returns the same as line_in_part().
  SentLine read_line(Decoder& in) const {
    SentLine line = 0;
    if (!in.bytes(&line, sizeof line)) refuse_block_results(in);
    return line_in_part(line);
  }
  // Returns the distance of a line from the first one of the part.
  SentLine line_in_part(SentLine line) const { return line - static_cast<SentLine>(block_.first_line); }
  // These two functions take such a distance. `first` is the token of the part's first line.
  OriginId origin_at(SentLine line) const {
    if (!is_origin(block_.origin) || block_.origin == kUnknownOrigin) return block_.origin;
    return line <= block_.lines ? block_.origin + line : with_partition(kUnknownOrigin, partition_in(block_.origin));
  }
  Stamp stamp_at(SentLine line, const Token& first) const {
    return {first ? later_token(first, line) : Token(), kUntimed, origin_at(line)};
  }
  // Reads the sections of one watermark interval, which belong to the steps after the one with this index.
  std::shared_ptr<const BlockOutput> read_interval(std::size_t index, Decoder& in) const;
  // Reads past the same sections, without the cost of an output.
  void skip_interval(std::size_t index, Decoder& in) const;
  // Returns whether all steps of a watermark interval accept their sections.
  bool suits_all_steps(IntervalCheck check) const;
  // Counts the elements of each step whose work the client could only get in a slow way, such as single elements
  // instead of partial sums. Logs the step's warning when it has got many.
  void note_slow_paths() const;
  // Passes the output to the branches of a step whose node exists. `ticket` has the slots of the last gate.
  void enter_branches(std::size_t index, const Ticket& ticket, Delivery& delivery) const;

 private:
  friend OutputCursor;
  struct OwnSection : Section {
    mutable bool is_over = false;  // The rows for a sink were written or dropped. Only the sink's loop uses this flag.
  };

  const BlockStep& step(std::size_t index) const { return *block_.pipeline->steps[index]; }
  // Returns the index after the last step that descends from this one.
  std::size_t end_of(std::size_t index) const { return step(index).sent.end; }
  const OwnSection& section(std::size_t index) const { return sections_[index - first_]; }
  // Reads the section of one step, and returns the index of the step whose section follows.
  std::size_t read_section(std::size_t index, Decoder& in, Section& read) const;

  // Returns whether the node `branch` has a step directly after the step `index`.
  bool has_branch(std::size_t index, const NodeBase& branch) const;
  void write_rows(std::size_t index, Delivery& delivery) const;
  void warn_of_new_branches(std::size_t index) const;
  // enter() gives a step its section. leave() passes the output on to the step's branches, either at once or after the
  // output has waited in the step's node.
  void enter(std::size_t index, NodeBase& from, const Ticket& ticket, Delivery& delivery) const;
  void leave(std::size_t index, const Ticket& ticket, Delivery& delivery) const;

  Block block_;
  // This is the index of the step that sections_[0] belongs to.
  const std::size_t first_;
  std::vector<OwnSection> sections_;
};

// Tells a step where an output is. It is valid only during BlockStep::deliver().
struct OutputCursor {
  // Returns the function that lets the output leave the step, for a node in which the output waits for its turn.
  BlockResults::Deliver continuation() const;

  const BlockOutput& output;
  std::size_t index;     // This is the index of the step.
  const Ticket& ticket;  // It has the slots of the last gate.
  // The results of the step and of its branches count as so many slots and bytes.
  std::size_t slots = 0;
  std::size_t bytes = 0;
};

}  // namespace penstock::detail
