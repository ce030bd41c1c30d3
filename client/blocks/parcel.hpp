// The results of a part of a block, or of an epoch, in the client.
//
// A parcel takes the way of its elements, and waits in each gate and queue there. So it keeps its position among the marks, and among
// the elements that the source has read itself. The nodes whose work the worker has done only count it, when it gets there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "client/blocks/pipeline.hpp"
#include "runtime/graph/rows_in_flight.hpp"

namespace penstock::detail {

// Its functions throw Unavailable if the results cannot be decoded.
class Parcel final : public RowsInFlight, public std::enable_shared_from_this<Parcel> {
 public:
  struct Block {
    std::shared_ptr<const BlockPipeline> pipeline;
    CellPtr owner;                 // of the bytes
    Duration each{};               // the time for a record
    std::uint64_t first_line = 0;  // these two are those of its BlockReport::Part
    std::uint64_t lines = 0;
    OriginId origin = 0;  // of that line
  };

  // Reads the sections of the steps from `first` to before `end`.
  Parcel(Block block, std::size_t first, std::size_t end, Decoder& in);

  // These two are for the parcel of a part. Call them in this order, on the thread of the source.
  // Returns false if one of its sinks was destroyed. Then it must not be sent.
  bool claim_sinks() const;
  void send(NodeBase& source, OriginId origin, Delivery& delivery);

  void before_dismantle(const NodeBase& sink) const override;

 private:
  using Step = BlockPipeline::Step;
  struct Section : SectionHead {
    std::string_view content;
    std::uint64_t filtered = 0;    // of a step with a stage
    mutable bool is_over = false;  // of a sink, on its loop: the rows were written or dropped
  };

  const Step& step(std::size_t index) const { return block_.pipeline->steps[index]; }
  const Section& section(std::size_t index) const { return sections_[index - first_]; }

  void note_slow_paths() const;
  OriginId read_origin(Decoder& in) const;
  bool has_branch(std::size_t index, const NodeBase& branch) const;
  void write_rows(std::size_t index, Delivery& delivery) const;
  void warn_of_new_branches(std::size_t index, NodeBase& node) const;
  void pass_on(std::size_t index, const Ticket& ticket, Delivery& delivery) const;
  void enter(std::size_t index, NodeBase& from, const Ticket& ticket, Delivery& delivery) const;
  void deliver_epochs(std::size_t index, NodeBase& node, NodeBase& from, Delivery& delivery) const;
  bool suits_windows(EventNanos behind_from) const;

  Block block_;
  const std::size_t first_;
  std::vector<Section> sections_;
};

}  // namespace penstock::detail
