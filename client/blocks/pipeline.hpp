// Finds the nodes after scatter() whose work a worker can do for a whole block of a file, so that fewer elements return
// to the client. Each such node supplies a *step* (detail/nodes/offload.hpp), and the *pipeline* is the tree of these
// steps. The executor (executor.hpp) sends it with the blocks. For example, in scatter().map(f).by(key).count(), the
// worker calls f and counts, and returns only a partial count for each key.
//
// A worker follows each branch for as long as its nodes supply steps. A branch ends in a window or a total, which takes
// partial results, or in a sink, which takes encoded rows. Before a node without a step, the branch ends by returning
// the encoded value of each element.
//
// Only the nodes of a distributed stream take such values, and the values have no event times. So if a local node, or a
// node after event_time(), needs its elements, then the branch ends at the last node before it that can take values.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/blocks/block_plan.hpp"
#include "penstock/detail/remote_stream.hpp"
#include "runtime/nodes/block_step.hpp"

namespace penstock::detail {

// The tree of steps for the blocks of one scatter(), or the reason why it gets no blocks. It never changes, and each
// BlockOutput keeps the pipeline that has made it. Each step comes directly before its branches.
struct BlockPipeline {
  // `module` is the build-id of the block's task. The result has no steps if blocks are of no use. Throws
  // std::runtime_error for code in a module without a build-id. `is_tail` says that the source follows a growing file.
  static BlockPipeline after(Scatter& scatter, bool is_tail, const std::string& module, TaskPort& port);

  // Returns whether a node that had to refuse its step could supply it now, so that a new pipeline would do more. For
  // example, a look_up() refuses only until its table is complete.
  bool can_grow() const;
  // Returns the stages of the steps, in their order.
  std::vector<Stage> stages() const;
  // Describes the steps for the log.
  std::string text() const;

  std::vector<std::unique_ptr<BlockStep>> steps;
  bool has_stages = false;
  TaskOptions options;
  // Each node that has refused only for now has a function here, which returns true when the reason is gone.
  std::vector<std::function<bool()>> awaited;
  std::string obstacle;  // This is the last reason why a node has supplied no step.
};

// Returns whether the node has one downstream node, and that node has no other input.
bool feeds_only(NodeBase& node, NodeBase& next);

}  // namespace penstock::detail
