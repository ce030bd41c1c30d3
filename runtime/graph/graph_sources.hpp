// Lets a node watch and stop the sources of its graph.
#pragma once

#include <cstdint>
#include <set>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

bool any_source_runs(Graph& graph);

// The sources that an error has stopped. It may come between the starts of two sources, so they continue together.
class StoppedSources {
 public:
  void stop_all(Graph& graph);
  void start_again(Graph& graph);

 private:
  std::set<std::uint64_t> ids_;
};

}  // namespace penstock::detail
