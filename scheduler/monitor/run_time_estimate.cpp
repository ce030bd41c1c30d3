// Estimates percentiles of a node's run times for the dashboard, from the coarse histograms that processes report.
#include "scheduler/monitor/run_time_estimate.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>

namespace penstock::scheduler {
namespace {

constexpr std::size_t kReportedBuckets = 40;  // The last bucket has no upper bound.
// Each reported bucket is divided into this many bins, which are about 4 % wide.
constexpr double kBinsForEachDoubling = 16;
constexpr double kLongestRunNs = 1e18;  // This time fits into a Duration.

// Returns the lower bound of a bucket, which is 2^(bucket - 1) ns.
double bucket_begin_ns(std::size_t bucket) { return std::ldexp(0.5, static_cast<int>(bucket)); }

}  // namespace

void RunTimeEstimate::add(const std::vector<std::uint64_t>& run_times, double total_ns, RunRange range) {
  const std::size_t buckets = std::min(run_times.size(), kReportedBuckets);
  double least_ns = 0;
  for (std::size_t i = 0; i < buckets; ++i) least_ns += static_cast<double>(run_times[i]) * bucket_begin_ns(i);
  if (least_ns == 0) return;
  // A range that is missing or invalid limits nothing.
  if (range.longest <= Duration{0} || range.shortest > range.longest) range = {Duration{0}, Duration::max()};
  shortest_ = std::min(shortest_, range.shortest);
  longest_ = std::max(longest_, range.longest);
  // The estimate assumes that all runs exceed the lower bounds of their buckets by the same factor.
  double factor = std::max(total_ns / least_ns, 1.0);
  // A bucket ends at twice its lower bound, so only runs in the last, unbounded one allow a larger factor.
  if (buckets < kReportedBuckets || run_times[buckets - 1] == 0) factor = std::min(factor, 2.0);
  for (std::size_t i = 0; i < buckets; ++i) {
    if (run_times[i] == 0) continue;
    const auto runs = static_cast<double>(run_times[i]);
    const double ns = std::min(bucket_begin_ns(i) * factor, kLongestRunNs);
    Bin& bin = bins_[static_cast<int>(std::log2(ns) * kBinsForEachDoubling)];
    bin.runs += runs;
    bin.ns += runs * ns;
    runs_ += runs;
  }
}

Duration RunTimeEstimate::percentile(double share) const {
  double below = 0;
  for (const auto& [key, bin] : bins_) {
    below += bin.runs;
    if (below >= share * runs_) return std::clamp(Duration{std::llround(bin.ns / bin.runs)}, shortest_, longest_);
  }
  return {};
}

}  // namespace penstock::scheduler
