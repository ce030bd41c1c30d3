// Defines what a client tells a worker about the blocks of a file, and the format in which the results return.
// executor.cpp writes the BlockPlan, and block_run.cpp reads it. Both sides are the same build, so the format may
// change.
//
// A *step* stands for one node after scatter() (runtime/nodes/block_step.hpp), and has a stage if it calls a user
// function. A *part* is a range of records of the block, and a *section* has the results of one step for one part.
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
  // The worker makes its parser from this text: the address of FileSetup::setup_from, and then that function's input.
  std::string parser;
  std::vector<SentStage> stages;
  std::vector<SentStep> steps;
  // This is the offset of the member of a record that gets the name of its file, or -1: see FileNameMember.
  std::int64_t file_name = -1;
  // The option show_elements is on, so the source must read some records itself to get samples.
  bool shows_elements = false;
};

// The lowest 32 bits of the line or row number of a record, from which the client restores the origin of an element.
// They precede each encoded value, and each element of a watermark interval.
using SentLine = std::uint32_t;

}  // namespace penstock::detail
