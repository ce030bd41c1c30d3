#include "scheduler/monitor/histogram.hpp"

#include <algorithm>
#include <bit>

namespace penstock::scheduler {
namespace {

using Bounds = std::array<std::int64_t, Histogram::kBounds>;

// Inclusive upper bounds in nanoseconds.
constexpr Bounds make_bounds() {
  constexpr double kRootOfTwo = 1.4142135623730951;
  Bounds bounds{};
  for (std::size_t i = 0; i < bounds.size(); ++i) {
    const double whole = static_cast<double>(std::uint64_t{1} << ((i + 1) / 2));
    const double factor = (i + 1) % 2 == 0 ? whole : whole * kRootOfTwo;
    bounds[i] = static_cast<std::int64_t>(factor * static_cast<double>(Histogram::kFirst.count()));
  }
  return bounds;
}

constexpr Bounds kUpper = make_bounds();

std::size_t bucket_of(std::int64_t nanoseconds) {
  const auto firsts = static_cast<std::uint64_t>(nanoseconds / Histogram::kFirst.count());
  if (firsts == 0) return 0;
  // The bit width gives the bucket, except near the bounds.
  const std::size_t power = std::bit_width(firsts) - 1;
  std::size_t bucket = power == 0 ? 0 : 2 * power - 1;
  while (bucket < kUpper.size() && nanoseconds > kUpper[bucket]) ++bucket;
  return std::min(bucket, kUpper.size());
}

double seconds(double nanoseconds) { return nanoseconds * 1e-9; }

}  // namespace

void Histogram::Bucket::add(const Bucket& other) {
  count += other.count;
  least_ns = std::min(least_ns, other.least_ns);
  most_ns = std::max(most_ns, other.most_ns);
}

void Histogram::add(Duration duration) {
  const std::int64_t nanoseconds = std::max<std::int64_t>(duration.count(), 0);
  buckets_[bucket_of(nanoseconds)].add({1, nanoseconds, nanoseconds});
  ++count_;
  sum_seconds_ += seconds(static_cast<double>(nanoseconds));
}

void Histogram::add(const Histogram& other) {
  for (std::size_t i = 0; i < buckets_.size(); ++i) buckets_[i].add(other.buckets_[i]);
  count_ += other.count_;
  sum_seconds_ += other.sum_seconds_;
}

double Histogram::percentile(double share) const {
  if (count_ == 0) return 0;
  const double wanted = share * static_cast<double>(count_);
  double below = 0;
  for (std::size_t i = 0; i < kUpper.size(); ++i) {
    const auto here = static_cast<double>(buckets_[i].count);
    if (here > 0 && below + here >= wanted) {
      const auto lower = static_cast<double>(buckets_[i].least_ns);
      const auto upper = static_cast<double>(buckets_[i].most_ns);
      return seconds(lower + (upper - lower) * (wanted - below) / here);
    }
    below += here;
  }
  return seconds(static_cast<double>(kUpper.back()));
}

HistogramSnapshot Histogram::snapshot() const {
  HistogramSnapshot result;
  for (std::int64_t bound : kUpper) {
    result.upper_seconds.push_back(seconds(static_cast<double>(bound)));
  }
  for (const Bucket& bucket : buckets_) result.counts.push_back(bucket.count);
  result.count = count_;
  result.sum_seconds = sum_seconds_;
  return result;
}

}  // namespace penstock::scheduler
