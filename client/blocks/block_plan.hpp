// The values that a client sends with the task of a block. Both sides are the same build, so their form may change.
//
// The input of the task is a BlockHead, and then the bytes of the block as a string. Its output is a BlockReport, and
// then the results of all parts as a string. A part has a SectionHead and the content of that section for each step,
// but a step with a stage has only the number of elements that it has filtered out. The content depends on the step's
// operation:
//
// - kEncodeValues has a SentLine and a string for each value.
// - kAssignTime has watermark intervals, which contain the sections of the later steps (watermark_intervals.hpp).
// - kAggregate and kEncodeRows have the output of their BlockAggregator or SinkEncoder.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "penstock/detail/tasks/function_codec.hpp"
#include "runtime/nodes/block_step.hpp"
#include "runtime/sources/blocks/block.hpp"

namespace penstock::detail {

// The members of a Stage that a worker needs.
struct SentStage {
  std::string module;
  std::uint64_t offset = 0;
  std::string function;
  std::string signature;
  std::string constants;
};

// The constants of the task. They are the same for all blocks, until the graph changes.
struct BlockPlan {
  std::string parser;  // This is the address of FileSetup::setup_from, followed by its bytes.
  std::vector<SentStage> stages;
  std::vector<SentStep> steps;
  std::int64_t file_name = -1;  // This is FileNameMember::offset.
  bool shows_elements = false;
};

// The last bits of the line or row of a record. They precede each encoded value, and each element of a watermark
// interval.
using SentLine = std::uint32_t;

}  // namespace penstock::detail
