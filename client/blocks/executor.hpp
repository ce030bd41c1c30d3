// Makes the tasks of the blocks of a file source, and passes their results on.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "penstock/detail/remote_stream.hpp"
#include "runtime/sources/blocks/block.hpp"

namespace penstock::detail {

// The objects that an executor connects. They must exist whenever the source uses the executor.
struct ExecutorParts {
  PortPtr port;
  NodeBase& source;
  const FileSetup& setup;
  Scatter& scatter;
  BlockPlanner& planner;
};

// Returns `before` if that executor does the same work. If the nodes after the scatter() allow no blocks, the message
// of the status is the obstacle. The scatter() must have an entry for blocks.
absl::StatusOr<std::shared_ptr<BlockExecutor>> make_block_executor(const ExecutorParts& parts,
                                                                   std::shared_ptr<BlockExecutor> before);

}  // namespace penstock::detail
