// A file source is part of the runtime, which has no network code. To let workers read its blocks, it needs a
// BlockExecutor (runtime/sources/blocks/block.hpp). This file makes the executor that submits each block as a task of
// the cluster, and gives the results to the nodes after scatter(). The BlockPlanner of the scatter() calls it.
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

// Returns an executor for the present shape of the graph. `before` is the previous executor or null, and is returned
// again if it does the same work. If the nodes after the scatter() allow no blocks, the message of the status gives the
// cause and the remedy. Scatter::entry_for_blocks() must not be null.
absl::StatusOr<std::shared_ptr<BlockExecutor>> make_block_executor(const ExecutorParts& parts,
                                                                   std::shared_ptr<BlockExecutor> before);

}  // namespace penstock::detail
