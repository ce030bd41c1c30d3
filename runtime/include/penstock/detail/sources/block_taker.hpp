// If scatter() directly follows a source of files or messages, workers can parse whole blocks of these themselves, which
// is faster than sending them each record. The source is in the runtime, which must not include the client. So it asks
// the next node through this interface, and scatter() implements it.
#pragma once

#include <memory>

#include "penstock/detail/graph/shape_cache.hpp"

namespace penstock::detail {

class BlockExecutor;
class NodeBase;
struct FileSetup;

// A node that can have blocks read on workers. A source asks it if it is the only downstream node.
class BlockTaker {
 public:
  // Returns the object that runs the blocks of this source as tasks, or null if the following nodes allow no blocks.
  // `setup` has the format and the options of the source. The result stays the same as long as the nodes do. Call it on
  // the thread of the source, which must be the only input.
  virtual std::shared_ptr<BlockExecutor> block_executor(NodeBase& source, const FileSetup& setup) = 0;

 protected:
  ~BlockTaker() = default;
};

// Asks the BlockTaker after a source, and keeps its answer until the graph changes. Use it on the thread of the source.
class ExecutorFinder {
 public:
  // Returns null unless scatter() is the only next node. It also returns null while persist() must see each element, as
  // after a crash, when it counts them to find the one that has caused it.
  std::shared_ptr<BlockExecutor> find(NodeBase& source, const FileSetup& setup);
  // Calls BlockExecutor::withdraw(), if there is an executor.
  void withdraw() const;

 private:
  ShapeWatch shape_;
  std::shared_ptr<BlockExecutor> executor_;
};

}  // namespace penstock::detail
