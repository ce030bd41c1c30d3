// Lets a node watch and stop the sources of its graph.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/source_throttle.hpp"

namespace penstock::detail {

bool any_source_runs(Graph& graph);

// Stops the sources of a graph after an error, and remembers those that were running. The error may come between the
// starts of two sources, so they continue together. It is not thread-safe.
class StoppedSources {
 public:
  void stop_all(Graph& graph);
  void start_again(Graph& graph);

 private:
  std::set<std::uint64_t> ids_;
};

// Keeps sources that are started one after the other from getting ahead of each other. A join pauses its faster input only
// if the slower one is running, so the first source could otherwise fill the join before the last one has started. While
// this object exists, each of the sources emits at most one element.
class JointStart {
 public:
  // Nodes that are no sources are ignored.
  explicit JointStart(const std::vector<NodePtr>& nodes);
  ~JointStart();
  JointStart(const JointStart&) = delete;
  JointStart& operator=(const JointStart&) = delete;

 private:
  std::vector<std::shared_ptr<SourceThrottle>> paused_;
};

}  // namespace penstock::detail
