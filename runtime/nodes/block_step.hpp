// Lets workers do the work of the nodes after scatter() for a whole block of a file, so that single elements need not
// travel through the client. Each such node supplies a *step*, which tells the worker what to do with an element, and
// later gives the worker's results to the node. For example, the step of a window makes the worker add up partial sums,
// which the client merges. The *planner* (client/blocks/README.md) collects the steps of a task.
//
// These types belong to the runtime, because its file sinks supply steps too. The runtime only passes on the two types
// of the client that they mention, OutputCursor and TaskPort.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/shape_cache.hpp"
#include "penstock/detail/nodes/offload.hpp"
#include "penstock/detail/tasks/stage.hpp"

namespace penstock {
class Decoder;
}

namespace penstock::detail {

// These two types belong to the client. An OutputCursor is the position of a block's results among the steps, and a
// TaskPort submits tasks.
struct OutputCursor;
class TaskPort;

// Says through which interface a worker calls a step for each element. Many kinds of nodes share one operation.
enum class StepOperation : std::uint8_t {
  kPass,        // The element passes unchanged.
  kCall,        // The step's stage replaces the element or filters it out.
  kExpand,      // A BlockFunction makes any number of elements.
  kAssignTime,  // A TimestampAssigner gives the element an event time.
  // The following operations end a branch.
  kAggregate,     // A BlockAggregator adds the element to a partial result.
  kEncodeRows,    // A SinkEncoder appends the element to the rows for a sink.
  kEncodeValues,  // The element returns to the client.
};
inline bool ends_branch(StepOperation operation) { return operation >= StepOperation::kAggregate; }

// The part of a step that travels to the workers. The steps of a task form a tree, which is stored as a list in which
// each step comes directly before its branches.
struct SentStep {
  StepOperation operation = StepOperation::kPass;
  std::uint64_t end = 0;            // This is the index after the step's last branch.
  std::string description = {};     // A worker passes these bytes to made_from(), to make the object of the operation.
  std::string rules = {};           // An aggregate after event_time() has the bytes of its IntervalRules here.
  bool has_stage = false;           // The step runs a function of the program.
  bool moves_argument = false;      // The function of the stage may change its input.
  bool wants_large_blocks = false;  // The step works best with many rows at once, as for a row group of Parquet.
};

// Precedes the results of one step in the output of a worker.
struct SectionHead {
  std::uint64_t elements = 0;  // So many elements have come to the step.
  std::uint64_t partials = 0;  // An aggregate has made so many partial results of them.
  std::uint64_t bytes = 0;     // So many bytes follow the head.
};

// The results of one step for one part of a block, or for one watermark interval. The BlockOutput owns the bytes. A
// *watermark interval* is the stretch of a block's elements between two watermarks.
struct Section : SectionHead {
  std::string_view content;
  std::uint64_t filtered = 0;  // A step with a stage has only this number of the elements that it has filtered out.
};

// The arguments and side results of Offload::make_step().
struct PlanContext {
  // Notes why a node supplies no step, and returns null. The text gives the cause and the remedy, without a full stop.
  std::nullptr_t refuse(std::string why) {
    obstacle = std::move(why);
    return nullptr;
  }

  std::string module = {};  // This build-id is that of the block's task.
  TaskPort* port = nullptr;
  bool is_tail = false;             // The source follows a file that grows.
  NodeBase* node = nullptr;         // The planner asks this node for its step.
  bool is_first = false;            // No step comes before this one.
  BlockStep* timestamps = nullptr;  // This earlier step of the branch has the operation kAssignTime.

  std::string obstacle = {};
  // A node whose obstacle is temporary adds a function that tells when it is over. The planner then asks again.
  std::vector<std::function<bool()>> awaited = {};
};

// A worker may aggregate the elements of a watermark interval into partial results. The client may use those only if
// single elements would have had the same effect. It asks the steps with accepts_interval(), and this struct carries
// the findings from one step to the next.
struct IntervalCheck {
  EventNanos behind_from;     // From this watermark on, an element of the interval is late or revises a window.
  std::size_t in_flight = 0;  // Up to so many further elements may wait in the nodes that the search has passed.
};

// Stands for one node in the task of a block. It tells the workers what to do, and gives their results to the node.
//
// The base class is the step of a node that only passes its elements on. A step may outlive its node, so its virtual
// functions are called only while the node exists. After the planning, only the mutable members change.
class BlockStep {
 public:
  explicit BlockStep(NodeBase& its_node, StepOperation operation = StepOperation::kPass, std::string description = {});
  virtual ~BlockStep();
  BlockStep(const BlockStep&) = delete;
  BlockStep& operator=(const BlockStep&) = delete;

  // Takes the step's results when they arrive from the node `from`. Returns true if the output continues to the
  // branches immediately. Throws Unavailable if the results cannot be decoded.
  virtual bool deliver(const Section& section, NodeBase& from, const OutputCursor& cursor, Delivery& delivery) const;
  // Updates the figures of the node when the output leaves it for the branches.
  virtual void count_output(const Section& section) const;
  // Returns false if the node needs the single elements of a watermark interval instead of this section.
  virtual bool accepts_interval(const Section& section, IntervalCheck& check) const;

  NodeBase& node;
  const Shared<NodeLife> life;
  SentStep sent;

  // A step with a stage runs that function of the program. The task gets the highest priority of its stages.
  std::optional<Stage> stage;
  int priority = 0;
  bool includes_next_node = false;  // The step also does the work of the only node after its own.

  // If many elements come to this step, then `slow_node` gets the warning `slow_path`: see note_slow_path().
  Shared<NodeLife> slow_node;
  std::string slow_path;
  mutable std::size_t slow_elements = 0;  // Two threads count these elements, through std::atomic_ref.
  mutable ShapeWatch checked_shape;       // Only the thread that passes outputs to the branches uses this watch.

 protected:
  // Tells the dashboard that a worker has done the node's work for so many elements.
  void count_work_of_worker(std::size_t elements) const;
};

// Throws Unavailable with the error of the decoder.
[[noreturn]] void refuse_block_results(const Decoder& in);

}  // namespace penstock::detail
