// The in-flight limit of a stream, in elements and bytes. Pure: the owner guards it with a lock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <limits>

#include "client/core/run_length.hpp"

namespace penstock::client {

struct InFlightLimits {
  std::size_t elements = 0;                    // 0 adapts the limit
  std::size_t bytes = std::size_t{256} << 20;  // of arguments, and of results by their mean size
};

// The adaptive limit keeps every thread of the cluster busy during a round trip, and while an ordered gather() waits
// for a slow element. Short tasks need many elements in flight, long tasks need few.
class InFlight {
 public:
  using Duration = std::chrono::nanoseconds;

  static constexpr std::size_t kLeast = 16;
  static constexpr std::size_t kMost = 16'384;
  static constexpr std::size_t kPerThread = 8;
  static constexpr std::size_t kLargestBatch = 1 << 20;
  static constexpr Duration kCovered = std::chrono::milliseconds(80);  // of work per thread
  static constexpr double kCoveredBytes = 4 << 20;  // for each thread; more would only push elements out of the caches
  static constexpr Duration kVeryShort = std::chrono::microseconds(5);
  static constexpr Duration kLongestInBlock = std::chrono::microseconds(20);
  static constexpr double kLargestInBlock = 4 << 10;
  static constexpr std::size_t kLeastBytesForBlocks = std::size_t{64} << 20;

  explicit InFlight(InFlightLimits limits) : limits_(limits) { adapt(); }

  void set_elements(std::size_t elements) {
    limits_.elements = elements;
    adapt();
  }
  // Sets an upper bound for both kinds of limits.
  void set_most(std::size_t elements) {
    most_ = std::min(most_, elements);
    adapt();
  }

  // Makes room for two batches for each thread, and for one that is being filled.
  void fit_batches(std::size_t size, unsigned threads) {
    batch_ += std::min(size, kLargestBatch);
    threads_ = std::max(threads, 1u);
    adapt();
  }

  void keep_runs_short() { run_time_ = kShortRunTime; }
  bool keeps_runs_short() const { return run_time_ == kShortRunTime; }

  // An element that is larger than the byte limit passes alone.
  bool has_room(std::size_t bytes) const {
    if (elements_ == 0) return true;
    return elements_ < capacity() && bytes_ + bytes <= limits_.bytes;
  }
  void take(std::size_t bytes, std::size_t elements = 1) {
    elements_ += elements;
    bytes_ += bytes;
  }
  void release(std::size_t bytes, std::size_t elements = 1) {
    elements_ -= elements;
    bytes_ -= bytes;
  }

  // Updates the exponentially weighted means of run time and result size. Both are those of one of the `elements`.
  void observe(Duration run, std::size_t result_bytes, unsigned threads, std::size_t elements = 1) {
    const int weight = elements > 1 ? 8 : 16;
    const auto bytes = static_cast<double>(result_bytes);
    mean_run_ = measured_ ? mean_run_ + (run - mean_run_) / weight : run;
    mean_bytes_ = measured_ ? mean_bytes_ + (bytes - mean_bytes_) / weight : bytes;
    measured_ = true;
    threads_ = std::max(threads, 1u);
    adapt();
  }

  std::size_t capacity() const { return capacity_; }

  // How many elements may form a run. The limit must have room for several runs for each thread.
  std::size_t run_length() const {
    return measured_ ? std::min(client::run_length(mean_run_, mean_bytes_, run_time_), capacity() / (4 * threads_)) : 1;
  }
  std::size_t run_bytes() const { return std::min(kRunBytes, limits_.bytes / (4 * threads_)); }
  // A short run of very short tasks ends on one thread before a message could reach a second one.
  std::size_t useful_threads() const { return mean_run_ < kVeryShort ? 1 : threads_; }

  bool has_quick_elements() const { return measured_ && mean_run_ < kLongestInBlock && mean_bytes_ < kLargestInBlock; }
  // A block ignores a fixed limit, and its elements wait for each other.
  bool suits_blocks() const {
    return has_quick_elements() && run_time_ == kRunTime && limits_.elements == 0 && most_ >= kMost &&
           limits_.bytes >= kLeastBytesForBlocks;
  }

  std::size_t batch() const { return batch_; }
  std::size_t elements() const { return elements_; }
  std::size_t bytes() const { return bytes_; }

 private:
  // Results may have to wait here for their turn, so their expected size is limited too.
  void adapt() {
    const std::size_t wanted = std::min(this->wanted(), most_);
    const double with_room = static_cast<double>(limits_.bytes) / std::max(mean_bytes_, 1.0);
    capacity_ = with_room < static_cast<double>(wanted) ? std::max<std::size_t>(static_cast<std::size_t>(with_room), 1)
                                                        : wanted;
  }

  std::size_t wanted() const {
    if (limits_.elements != 0) return limits_.elements;
    const std::size_t for_batches = batch_ * (2 * threads_ + 1);
    if (!measured_) return std::max(kLeast * 4, for_batches);
    const auto run = std::max<Duration::rep>(mean_run_.count(), 1);
    const auto covering = std::min(static_cast<std::size_t>(kCovered.count() / run),
                                   static_cast<std::size_t>(kCoveredBytes / std::max(mean_bytes_, 1.0)));
    return std::max(std::clamp(threads_ * (kPerThread + covering), kLeast, kMost), for_batches);
  }

  InFlightLimits limits_;
  std::size_t most_ = std::numeric_limits<std::size_t>::max();
  std::size_t batch_ = 0;  // the sizes of all map_batches() together
  std::size_t capacity_ = 0;
  std::size_t elements_ = 0;
  std::size_t bytes_ = 0;
  bool measured_ = false;
  Duration mean_run_{};
  Duration run_time_ = kRunTime;
  double mean_bytes_ = 0;
  std::size_t threads_ = 1;
};

}  // namespace penstock::client
