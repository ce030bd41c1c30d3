// Collects the figures that run({.progress = true}) shows.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/source_progress.hpp"

namespace penstock::detail {

struct JobCounts {
  std::uint64_t read = 0;
  std::uint64_t written = 0;  // without dead letters and late elements
  std::uint64_t failed = 0;
  std::uint64_t late = 0;
};

struct JobFigures {
  JobCounts counts;
  std::optional<SourceProgress::Figures> input = {};  // its total is not 0, and not below `done`
};

// Counts from its construction on. Any one thread may use it.
class JobMeter {
 public:
  explicit JobMeter(std::vector<NodePtr> sources);

  JobFigures figures();

 private:
  JobCounts count();
  std::optional<SourceProgress::Figures> input() const;

  const std::vector<NodePtr> sources_;
  std::map<std::uint64_t, JobCounts> at_start_;  // by the ids of the nodes
  std::map<std::uint64_t, JobCounts> of_nodes_;  // since then, at the last look
  JobCounts destroyed_;                          // of the nodes that have left the graph
};

}  // namespace penstock::detail
