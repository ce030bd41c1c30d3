// The interface through which a node lets workers do its work for the blocks of a file: see client/blocks/README.md.
#pragma once

#include <memory>
#include <string>

namespace penstock::detail {

class BlockStep;
class NodeBase;
struct PlanContext;

// A node inherits from this class if it can supply a step for the task of a block. The planner calls the functions on
// the thread of the file source, which may not be the node's thread. It may ask often, and it may discard the step.
class Offload {
 public:
  // Returns null if the node needs its elements in the client. PlanContext::refuse() can give a more exact reason.
  // Throws std::runtime_error for code in a module without a build-id.
  virtual std::unique_ptr<BlockStep> make_step(PlanContext& context) = 0;
  // Returns the cause and the remedy if the node has a function that no block of this module may call. Otherwise the
  // result is empty.
  virtual std::string obstacle_of_function(const std::string& module);

 protected:
  ~Offload() = default;
};

// Returns null if the node supplies no step.
Offload* offload_of(NodeBase& node);

}  // namespace penstock::detail
