// Counts and times the stages of a plan while one thread runs it.
//
// Reading the clock takes longer than a short function. So only some of the short runs are timed, and each timed run
// also counts for the untimed runs before it. The number of calls and failures is exact; times are estimates with a
// correct mean.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace penstock::detail {

// Counts elements by their run time. Bucket i counts those that took less than 2^i ns, and at least half of that. The
// last bucket also counts all longer ones.
class RunTimes {
 public:
  static constexpr std::size_t kBuckets = 40;

  void add(std::uint64_t ns, std::uint64_t elements) {
    const std::size_t bucket = std::min<std::size_t>(static_cast<std::size_t>(std::bit_width(ns)), kBuckets - 1);
    counts_[bucket] += elements;
    used_ |= std::uint64_t{1} << bucket;
    shortest_ = std::min(shortest_, ns);
    longest_ = std::max(longest_, ns);
  }
  // Visits only the buckets that are not empty, because it is called after each task.
  void move_to(RunTimes& to) {
    to.used_ |= used_;
    to.shortest_ = std::min(to.shortest_, std::exchange(shortest_, UINT64_MAX));
    to.longest_ = std::max(to.longest_, std::exchange(longest_, 0));
    for (; used_ != 0; used_ &= used_ - 1) {
      const auto bucket = static_cast<std::size_t>(std::countr_zero(used_));
      to.counts_[bucket] += std::exchange(counts_[bucket], 0);
    }
  }
  const std::array<std::uint64_t, kBuckets>& counts() const { return counts_; }
  // In nanoseconds; 0 without runs.
  std::uint64_t shortest() const { return std::min(shortest_, longest_); }
  std::uint64_t longest() const { return longest_; }

 private:
  std::array<std::uint64_t, kBuckets> counts_{};
  std::uint64_t used_ = 0;  // bit i: bucket i is not empty
  std::uint64_t shortest_ = UINT64_MAX;
  std::uint64_t longest_ = 0;
};

struct StageFigures {
  std::uint64_t calls = 0;     // elements that the stage received
  std::uint64_t failures = 0;  // elements that failed
  std::uint64_t timed = 0;     // the number of calls that `time` represents
  std::uint64_t time = 0;      // nanoseconds
  RunTimes run_times = {};

  void move_to(StageFigures& to) {
    to.calls += std::exchange(calls, 0);
    to.failures += std::exchange(failures, 0);
    to.timed += std::exchange(timed, 0);
    to.time += std::exchange(time, 0);
    run_times.move_to(to.run_times);
  }
};

// Not thread-safe.
class StageMeter {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr std::chrono::microseconds kShort{20};  // shorter runs of a whole plan are sampled
  static constexpr unsigned kSampled = 16;                // one of this many short runs is timed

  // Starts a run of a plan with this many stages.
  void begin(std::size_t stages) {
    if (figures_.size() != stages) figures_.assign(stages, {});
    if (--left_ == 0) begun_ = last_ = Clock::now();
  }
  // Call it after a stage has returned or thrown.
  void called(std::size_t stage, bool failed = false) {
    StageFigures& figures = figures_[stage];
    figures.calls += elements_;
    figures.failures += failed ? elements_ : failures_;
    if (left_ == 0) time(figures);
    elements_ = 1;
    failures_ = 0;
  }
  void end() {
    if (left_ == 0) left_ = stands_for_ = last_ - begun_ < kShort ? kSampled : 1;
  }

  // Called by a function that handles several elements in one call, before it returns.
  void took(std::size_t elements, std::size_t failures) {
    elements_ = elements;
    failures_ = failures;
  }

  // Called by a function that does the work of another stage, or whose work another stage has done.
  void took_longer(std::chrono::nanoseconds by) { last_ -= by; }

  // Call it before another plan runs.
  void restart() { left_ = stands_for_ = 1; }

  // Adds the figures to `to` and resets them. Returns false if nothing ran. `to` must be empty or have the same number
  // of stages.
  bool move_to(std::vector<StageFigures>& to) {
    if (figures_.empty() || figures_.front().calls == 0) return false;
    to.resize(figures_.size());
    for (std::size_t i = 0; i < to.size(); ++i) figures_[i].move_to(to[i]);
    return true;
  }

 private:
  void time(StageFigures& figures) {
    const Clock::time_point now = Clock::now();
    const auto ns = static_cast<std::uint64_t>(std::chrono::nanoseconds(now - last_).count());
    last_ = now;
    figures.timed += stands_for_ * elements_;
    figures.time += stands_for_ * ns;
    figures.run_times.add(ns / std::max<std::size_t>(elements_, 1), stands_for_ * elements_);
  }

  std::vector<StageFigures> figures_;  // one for each stage
  unsigned left_ = 1;                  // runs until the next timed one; 0: the current run is timed
  unsigned stands_for_ = 1;            // the number of runs that the next timed one represents
  std::size_t elements_ = 1;           // in the call that returns next
  std::size_t failures_ = 0;
  Clock::time_point begun_;
  Clock::time_point last_;
};

}  // namespace penstock::detail
