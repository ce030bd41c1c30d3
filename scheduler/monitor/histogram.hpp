// Counts durations in buckets whose bounds grow by a factor of sqrt(2), from 1 us to 71 minutes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "scheduler/monitor/ids.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

class Histogram {
 public:
  static constexpr Duration kFirst = std::chrono::microseconds{1};
  static constexpr std::size_t kBounds = 64;

  void add(Duration duration);  // a negative duration counts as zero
  void add(const Histogram& other);

  std::uint64_t count() const { return count_; }

  // Returns the seconds below which the fraction `share` (0 to 1) of the durations lies, or 0 without durations.
  // Interpolates between the shortest and the longest duration of a bucket.
  double percentile(double share) const;

  HistogramSnapshot snapshot() const;

 private:
  struct Bucket {
    std::uint64_t count = 0;
    std::int64_t least_ns = INT64_MAX;
    std::int64_t most_ns = 0;

    void add(const Bucket& other);
  };
  std::array<Bucket, kBounds + 1> buckets_{};  // the last one has the durations above all bounds
  std::uint64_t count_ = 0;
  double sum_seconds_ = 0;
};

}  // namespace penstock::scheduler
