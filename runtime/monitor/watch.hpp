// Measures the nodes of a graph, and collects their figures in reports for the dashboard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/observers.hpp"

namespace penstock::detail {

// While it exists, the reports of the graph say that it waits for its state. Thread-safe.
class StandbyMark {
 public:
  explicit StandbyMark(Graph& graph);
  ~StandbyMark();
  StandbyMark(const StandbyMark&) = delete;
  StandbyMark& operator=(const StandbyMark&) = delete;

  void set_ready() const;

 private:
  const std::uint64_t graph_;
};

// Measures the nodes of the graph from now on. Thread-safe.
void watch(Graph& graph);

// The last reports of graphs that were destroyed. They lack the figures of NodeReport::rest.
struct LastReports {
  static constexpr std::size_t kMost = 200;  // further ones are dropped; with errors, beyond twice as many
  std::vector<GraphReport> reports PENSTOCK_GUARDED_BY(shape_mutex());
};

// Watches the graph, and adds its last report to `heir`, if that still exists then. Thread-safe.
void watch(Graph& graph, const std::shared_ptr<LastReports>& heir);

// Watches all nodes, and returns their figures since they are watched. The result is empty if the graph was destroyed.
// Does not keep the graph or its nodes alive. Thread-safe.
GraphReport report(Graph& graph);

// Returns the id of the first node, which identifies the graph; 0 if the graph was destroyed. Thread-safe.
std::uint64_t id_of(Graph& graph);

}  // namespace penstock::detail
