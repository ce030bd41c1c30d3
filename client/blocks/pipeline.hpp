// Finds the nodes after scatter() whose work a worker can do for a whole block.
//
// One rule decides: a worker follows each branch for as long as its nodes need nothing but the element. A branch ends in a window
// or a total, which gets partial results, or in a file sink, which gets bytes. Before any other node, it ends with encoded values.
//
// Only the nodes of a distributed stream take such values, and these have no event times. So if a local node, or one after
// event_time(), needs its elements, the branch ends at the last node before it that can take them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/blocks/block_plan.hpp"
#include "penstock/detail/block_function.hpp"
#include "penstock/detail/folding.hpp"
#include "penstock/detail/graph/shape_cache.hpp"
#include "penstock/detail/remote_stream.hpp"

namespace penstock::detail {

struct BlockPipeline {
  struct Step : SentStep {
    Shared<NodeLife> node = {};  // a program may destroy local nodes
    // These are valid while the node is.
    FoldingClock* clock = nullptr;
    FoldingWindows* windows = nullptr;
    NodeBase* sink = nullptr;

    bool has_elements = false;  // of a clock: see epochs.hpp
    std::size_t windows_per_element = 1;
    std::size_t max_windows = 0;
    std::shared_ptr<const void> table = {};

    // The window that is slow if many elements come here, and the text for note_slow_path().
    Shared<NodeLife> slow_node = {};
    std::string slow_path = {};
    mutable std::size_t slow_elements = 0;  // two threads count them, through std::atomic_ref
    mutable ShapeWatch checked_shape = {};  // on the thread that passes its parcels on
  };

  // `module` is that of the block's task. Returns no steps if blocks are of no use.
  // Throws std::runtime_error for code in a module without a build-id.
  static BlockPipeline after(Scatter& scatter, bool is_tail, const std::string& module, TaskPort& port);

  // Whether one of `open_tables` has finished, so that another pipeline would do more.
  bool can_grow() const;

  std::vector<Step> steps;
  std::vector<Stage> stages;
  TaskOptions options;
  std::vector<Shared<NodeLife>> open_tables;
  std::string obstacle;  // if it has no steps: the cause and the remedy
};

// Whether the node has one downstream node, and that node has no other input.
bool feeds_only(NodeBase& node, NodeBase& next);

}  // namespace penstock::detail
