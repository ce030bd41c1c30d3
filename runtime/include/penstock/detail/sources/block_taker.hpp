// The interface of a node that can have the blocks of a file read on workers. scatter() implements it.
#pragma once

#include <memory>

namespace penstock::detail {

class BlockExecutor;
class NodeBase;
struct FileSetup;

// A file source asks its only downstream node through this interface, because the runtime does not know the client.
class BlockTaker {
 public:
  // Returns null if the nodes allow no blocks. The result stays the same as long as the nodes do.
  // Call it on the thread of the source, which must be the only input.
  virtual std::shared_ptr<BlockExecutor> block_executor(NodeBase& source, const FileSetup& setup) = 0;

 protected:
  ~BlockTaker() = default;
};

}  // namespace penstock::detail
