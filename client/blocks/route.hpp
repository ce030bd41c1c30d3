// Makes the tasks of the blocks of a file source, and passes their results on.
#pragma once

#include <memory>
#include <string>

#include "penstock/detail/remote_stream.hpp"
#include "runtime/sources/blocks/block.hpp"

namespace penstock::detail {

// Returns null if the nodes allow no blocks, and `before` if that does the same. Sets `obstacle` as in slow_paths.hpp.
std::shared_ptr<BlockRoute> find_block_route(NodeBase& source, const FileSetup& setup, Scatter& scatter,
                                             const PortPtr& port, std::shared_ptr<BlockRoute> before,
                                             std::string& obstacle);

}  // namespace penstock::detail
