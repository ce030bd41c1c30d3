// Collects the figures that run({.progress = true}) shows: how many rows the job has read and written, and how much of
// its input is done. It adds up the *meters* of the nodes, which count their elements, and the progress that the
// sources report. JobProgress (job_progress.hpp) asks for the figures and prints them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/source_progress.hpp"

namespace penstock::detail {

// The totals of rows in the summary of a job.
struct JobCounts {
  std::uint64_t read = 0;
  std::uint64_t written = 0;  // Dead letters and late elements do not count as written.
  std::uint64_t failed = 0;
  std::uint64_t late = 0;
};

// The progress of a job at one moment.
struct JobFigures {
  JobCounts counts;
  // How much of the input is done. It is empty if the size of the input is unknown. Otherwise its `total` is neither 0
  // nor below `done`.
  std::optional<SourceProgress::Figures> input = {};
};

// Measures one call of run(), over all nodes after its sources. It counts from its construction on, so earlier runs of
// the same graph do not count. The counts of a node stay when the node leaves the graph. Only one thread at a time may
// use it.
class JobMeter {
 public:
  explicit JobMeter(std::vector<NodePtr> sources);

  JobFigures figures();

 private:
  JobCounts count();
  std::optional<SourceProgress::Figures> input() const;

  const std::vector<NodePtr> sources_;
  // These counts are subtracted from those of the meters. The key is the id of a node.
  std::map<std::uint64_t, JobCounts> at_start_;
  // Each node had these counts for this job at the last call of count().
  std::map<std::uint64_t, JobCounts> of_nodes_;
  JobCounts destroyed_;  // This is the sum of the nodes that have left the graph.
};

}  // namespace penstock::detail
