// Lets a node hand its work to the workers that read the blocks of a file, so that single elements need not come to the
// client. For example, a window can let them compute partial sums. The node describes that work as a *step*
// (runtime/nodes/block_step.hpp). The *planner* (client/blocks/README.md) asks each node after scatter() for its step
// through this interface. A *module* is the program or a shared library, and is named by its build-id.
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
