// Gives the dashboard and the progress bar the figures of a graph. Measuring costs time, so a graph is measured only
// after watch() has given each of its nodes a *meter*, which counts the node's elements. report() then collects the
// figures of all meters. The file also lets reports cover two graphs that do not run: a standby, and a graph that was
// destroyed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/observers.hpp"

namespace penstock::detail {

// Marks a graph as a standby. While the object exists, the reports of the graph say that it waits for its state. A
// graph has at most one mark, which does not keep it alive. The class is thread-safe.
class StandbyMark {
 public:
  explicit StandbyMark(Graph& graph);
  ~StandbyMark();
  StandbyMark(const StandbyMark&) = delete;
  StandbyMark& operator=(const StandbyMark&) = delete;

  // Makes the reports say that the standby is ready to take over.
  void set_ready() const;

 private:
  const std::uint64_t graph_;
};

// Measures the nodes of the graph from this call on. It is thread-safe.
void watch(Graph& graph);

// Keeps the last reports of graphs that were destroyed, until a client sends them to the scheduler. They lack the
// figures that NodeReport::rest adds to the report of a live node.
struct LastReports {
  // Beyond this number, further reports are dropped. Reports with errors are dropped only beyond twice this number.
  static constexpr std::size_t kMost = 200;
  std::vector<GraphReport> reports PENSTOCK_GUARDED_BY(shape_mutex());
};

// Watches the graph, and adds its last report to `heir` if `heir` still exists then. It is thread-safe.
void watch(Graph& graph, const std::shared_ptr<LastReports>& heir);

// Watches all nodes, and returns their figures since they are watched. The result is empty if the graph was destroyed.
// The function does not keep the graph or its nodes alive, and is thread-safe.
GraphReport report(Graph& graph);

// Returns the id of the first node, which identifies the graph, or 0 if the graph was destroyed. It is thread-safe.
std::uint64_t id_of(Graph& graph);

}  // namespace penstock::detail
