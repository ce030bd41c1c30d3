// A client sends these values with the task of a block. Both sides are the same build.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "penstock/detail/owned.hpp"
#include "penstock/detail/tasks/function_codec.hpp"
#include "runtime/sources/blocks/block.hpp"

namespace penstock::detail {

// A Stage without its parts for the client.
struct SentStage {
  std::string module;
  std::uint64_t offset = 0;
  std::string function;
  std::string signature;
  std::string constants;
};

enum class StepKind : std::uint8_t {
  kPass,   // a gather() of elements that are in the client already
  kGate,   // a scatter()
  kQueue,  // another gather(), or the second half of flatten()
  kFunction,
  kItems,  // the first half of flatten()
  kTable,
  kClock,
  // These end a branch.
  kFold,
  kSink,
  kValues,
};
inline bool has_stage(StepKind kind) { return kind == StepKind::kFunction || kind == StepKind::kItems; }

// Stands for a node: see pipeline.hpp. The steps form a tree, in which each one comes directly before its branches.
struct SentStep {
  StepKind kind = StepKind::kPass;
  std::uint64_t end = 0;            // the index after its last branch
  std::string description = {};     // from the node
  std::string rules = {};           // of a fold after a clock: the bytes of EpochRules
  bool moves_argument = false;      // of a function
  bool wants_large_blocks = false;  // of a sink
};

// The constants of the task.
struct BlockPlan {
  std::string parser;  // FileSetup::setup_from, and its bytes
  std::vector<SentStage> stages;
  std::vector<SentStep> steps;
  std::int64_t file_name = -1;  // see FileNameMember::offset
  bool shows_elements = false;
};

// The last bits of the line or row of a record. They come before each value in a section, and before each element of an epoch.
using SentLine = std::uint32_t;

// The input of the task is a BlockHead, and then the bytes of the block as a string.
// Its output is a BlockReport, and then the results of all parts as a string. A part has a section for each step without
// a stage. That of kValues has a string for each encoded value. That of a clock has epochs (epochs.hpp), and the sections of the steps
// after the clock are in these. A step with a stage has only the number of elements that it has filtered out.
struct SectionHead {
  std::uint64_t elements = 0;  // that have come to the step
  std::uint64_t partials = 0;  // of a fold
  std::uint64_t bytes = 0;     // that follow
};

}  // namespace penstock::detail
