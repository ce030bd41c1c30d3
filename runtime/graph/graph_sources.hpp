// Acts on all sources of a graph together. Sinks that commit after snapshots, and exchange(), use it to ask whether
// input may still come, and to stop the sources after an error. run() uses JointStart to start several sources evenly.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/source_throttle.hpp"

namespace penstock::detail {

// Whether a source of the graph is running and has not been closed.
bool any_source_runs(Graph& graph);

// Stops the sources of a graph after an error, and remembers those that were running, so that start_again() can start
// them. The error may come while the program starts its sources one after the other. Its start of a later source must
// then also revive the earlier ones. It is not thread-safe.
class StoppedSources {
 public:
  void stop_all(Graph& graph);
  void start_again(Graph& graph);

 private:
  std::set<std::uint64_t> ids_;
};

// Keeps sources that are started one after the other from getting ahead of each other. A join pauses its faster input
// only if the slower one is running, so the first source could otherwise fill the join before the last one has started.
// While this object exists, each source that it has paused emits at most one element. It leaves out ranges and sources
// that cannot be paused. If such a source has no loop, it pauses none at all.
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
