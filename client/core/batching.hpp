// Decides how many short tasks of one plan are sent together as a batch or a run. Pure: the owner guards it with a lock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "client/core/run_length.hpp"
#include "proto/limits.hpp"

namespace penstock::client {

// The number of tasks that share the run time of a divided batch. Unless that is long, the system has probably suspended
// the thread, and the estimate should not jump.
inline std::size_t sharers_of_divided(std::chrono::nanoseconds run, std::size_t size) {
  return run < 5 * proto_limits::kLongestRun ? size : 1;
}

// Measures how long the tasks of a plan run. A batch should run long enough to make the cost of sending it negligible,
// but not so long that its first results wait for the last ones.
class Batching {
 public:
  using Duration = std::chrono::nanoseconds;

  static constexpr Duration kRun = std::chrono::microseconds(200);     // of a batch
  static constexpr Duration kLongest = std::chrono::microseconds(50);  // of a task in a batch
  // The time that the client needs to send a short task and receive its result.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  static constexpr Duration kCost = std::chrono::microseconds(40);
#else
  static constexpr Duration kCost = std::chrono::microseconds(2);
#endif
  static constexpr Duration kCostInRun = kCost / 10;
  static constexpr int kOutliers = 10;  // the mean of short tasks may be this many times kCost
  static constexpr std::size_t kSample = 100'000;
  static constexpr std::size_t kMost = proto_limits::kMostInBatch;
  static constexpr std::size_t kMostBytes = std::size_t{64} << 10;  // of inputs

  // `most` is the size of batches; 0 adapts it.
  explicit Batching(std::size_t most) : most_(most) {}

  // Adds the run time of `tasks` tasks that ran one after the other to an exponentially weighted mean.
  void observe(Duration run, std::size_t tasks, Duration cost = kCost) {
    const Duration each = run / static_cast<Duration::rep>(std::max<std::size_t>(tasks, 1));
    mean_run_ = measured_ ? mean_run_ + (each - mean_run_) / 4 : each;
    measured_ = true;
    if (told_) return;
    sampled_run_ += std::min(run, kLongestSampled);
    sampled_ += tasks;
    if (each > cost) return;
    short_run_ += run;
    short_ += tasks;
  }

  // The same for the size of their results.
  void observe_results(std::size_t bytes, std::size_t tasks) {
    const double each = static_cast<double>(bytes) / static_cast<double>(std::max<std::size_t>(tasks, 1));
    mean_bytes_ = mean_bytes_ == 0 ? each : mean_bytes_ + (each - mean_bytes_) / 4;
  }
  // Whether a worker stores the result of a single task.
  bool has_large_results() const { return mean_bytes_ > proto_limits::kMaxInlineBytes; }

  Duration expected_run(Duration unknown) const { return measured_ ? mean_run_ : unknown; }
  // A longer run is divided. Streams aim at half of this, so that noise does not divide their runs.
  std::size_t longest_run() const {
    if (most_ != 0) return std::min(most_, kMost);
    const std::size_t length = measured_ ? run_length(mean_run_, mean_bytes_) : 1;
    return length > 1 ? 2 * length : 1;
  }

  // Returns true once if sending the tasks takes longer than running them. Most tasks of a sample must be short, and
  // the mean must not be much longer. The mean alone is not enough, because the system may interrupt a thread for a
  // while.
  bool are_too_short() {
    if (told_ || sampled_ < kSample) return false;
    told_ = short_ > sampled_ / 2 && sampled_run_ <= kCost * kOutliers * static_cast<Duration::rep>(sampled_);
    if (told_) typical_run_ = short_run_ / static_cast<Duration::rep>(short_);
    forget_sample();
    return told_;
  }
  Duration typical_run() const { return typical_run_; }  // of the short tasks in the last sample

  // The size of the next batch. Each thread of the cluster should get its share of the unsent tasks.
  std::size_t size(std::size_t unsent, unsigned threads) const {
    if (most_ != 0) return std::min(most_, kMost);
    if (!measured_ || mean_run_ > kLongest) return 1;
    const auto run = std::max<Duration::rep>(mean_run_.count(), 1);
    const auto share = (unsent + threads - 1) / std::max(threads, 1U);
    return std::clamp<std::size_t>(std::min(static_cast<std::size_t>(kRun.count() / run), share), 1, kMost);
  }

 private:
  static constexpr Duration kLongestSampled = std::chrono::hours(1);  // so that the sum of a sample cannot overflow

  void forget_sample() {
    sampled_ = short_ = 0;
    sampled_run_ = short_run_ = Duration{};
  }

  std::size_t most_;
  bool measured_ = false;
  Duration mean_run_{};
  double mean_bytes_ = 0;
  std::size_t sampled_ = 0;  // tasks
  Duration sampled_run_{};   // of all of them
  std::size_t short_ = 0;    // of them
  Duration short_run_{};
  Duration typical_run_{};
  bool told_ = false;
};

}  // namespace penstock::client
