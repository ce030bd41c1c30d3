// If scatter() directly follows a source of files, workers can read and parse blocks of these files themselves, which
// is faster than sending them each record. The source is in the runtime, which must not include the client. So it asks
// the next node through this interface, and scatter() implements it.
#pragma once

#include <memory>

namespace penstock::detail {

class BlockExecutor;
class NodeBase;
struct FileSetup;

// A node that can have blocks read on workers. A file source asks it if it is the only downstream node.
class BlockTaker {
 public:
  // Returns the object that runs the blocks of this source as tasks, or null if the following nodes allow no blocks.
  // `setup` has the format and the options of the source. The result stays the same as long as the nodes do. Call it on
  // the thread of the source, which must be the only input.
  virtual std::shared_ptr<BlockExecutor> block_executor(NodeBase& source, const FileSetup& setup) = 0;

 protected:
  ~BlockTaker() = default;
};

}  // namespace penstock::detail
