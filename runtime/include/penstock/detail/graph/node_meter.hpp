// Measures a node of a watched graph: the number of its elements, its run time, and its last errors.
//
// Reading the clock takes longer than a short function. So only some of the short runs are timed, and each timed run
// also counts for those that are not. The numbers of elements and errors are exact.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock::detail {

class ElementObserver;
struct LastReports;

// Thread-safe. Counts may miss an element if several threads push into one node at the same time.
class NodeMeter {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr std::size_t kBuckets = 40;    // of run times: bucket i has those below 2^i ns
  static constexpr std::size_t kMostErrors = 5;  // that are kept

  explicit NodeMeter(bool began_late = false) : began_late_(began_late) {}
  ~NodeMeter();

  NodeFigures figures() const;
  void emitted(std::uint64_t elements = 1) { add(emitted_, elements); }
  std::uint64_t emitted_so_far() const { return emitted_.load(std::memory_order_relaxed); }
  void taken(std::uint64_t elements) { add(taken_, elements); }
  void did_in_block(std::uint64_t elements) { add(in_blocks_, elements); }
  void set_unwritten(std::uint64_t elements) { unwritten_.store(elements, std::memory_order_relaxed); }
  void failed(const std::exception_ptr& error, std::string origin = {});
  // Counts further elements that have failed with the last error.
  void add_failed(std::uint64_t elements) { add(failed_, elements); }
  bool has_failed() const { return failed_ > 0; }
  void add_rowless() { add(rowless_, 1); }
  void add_dropped(std::uint64_t elements) { dropped_.fetch_add(elements, std::memory_order_relaxed); }
  // Whether its node is a source that had emitted elements before it was watched.
  bool began_late() const { return began_late_; }

  // Owned. Null without show_elements, and never replaced.
  std::atomic<ElementObserver*> samples{nullptr};
  // They get the last report of the node's graph. Protected by shape_mutex().
  mutable std::vector<std::weak_ptr<LastReports>> heirs;
  // See note_slow_path(). Protected by shape_mutex().
  std::string slow_path;

 private:
  friend class NodeRun;

  static constexpr std::uint64_t kShortNs = 20'000;  // shorter runs are sampled
  static constexpr std::uint32_t kSampled = 16;      // one of so many
  static constexpr std::uint64_t kTinyNs = 4000;     // the same for runs of which the clock would take a large part
  static constexpr std::uint32_t kTinySampled = 61;

  static void add(std::atomic<std::uint64_t>& to, std::uint64_t value) {
    to.store(to.load(std::memory_order_relaxed) + value, std::memory_order_relaxed);
  }
  // Returns how many runs the next one stands for, or 0 if it is not timed.
  std::uint32_t next_weight() {
    const std::uint32_t left = left_.load(std::memory_order_relaxed);
    if (left <= 1) return stands_for_.load(std::memory_order_relaxed);
    left_.store(left - 1, std::memory_order_relaxed);
    return 0;
  }
  // After a timed run that began outside of other nodes.
  void plan_next(std::uint64_t ns) {
    const std::uint32_t next = ns < kTinyNs ? kTinySampled : ns < kShortNs ? kSampled : 1;
    stands_for_.store(next, std::memory_order_relaxed);
    left_.store(next, std::memory_order_relaxed);
  }
  void ran(std::uint64_t ns, std::uint32_t weight);

  std::atomic<std::uint64_t> taken_{0};
  std::atomic<std::uint64_t> emitted_{0};
  std::atomic<std::uint64_t> failed_{0};
  std::atomic<std::uint64_t> busy_ns_{0};
  std::atomic<std::uint64_t> in_blocks_{0};
  std::atomic<std::uint64_t> unwritten_{0};
  std::atomic<std::uint64_t> rowless_{0};
  std::atomic<std::uint64_t> dropped_{0};
  std::array<std::atomic<std::uint64_t>, kBuckets> run_times_{};
  std::atomic<std::uint64_t> shortest_ns_{UINT64_MAX};
  std::atomic<std::uint64_t> longest_ns_{0};
  // During a timed run: the time of the clock minus the node's run time. While a downstream node runs: the node's run
  // time, negated. Otherwise 0.
  std::atomic<std::int64_t> running_{0};
  std::atomic<std::uint32_t> left_{1};
  std::atomic<std::uint32_t> stands_for_{1};
  const bool began_late_;
  mutable Mutex mutex_;
  std::deque<NodeError> errors_ PENSTOCK_GUARDED_BY(mutex_);
};

// One element in a node, while this object exists. The time in nodes behind it does not count.
class NodeRun {
 public:
  explicit NodeRun(NodeMeter& meter)
      : meter_(meter),
        outer_(std::exchange(current, this)),
        weight_(outer_ != nullptr ? outer_->weight_ : meter.next_weight()) {
    NodeMeter::add(meter.taken_, 1);
    if (weight_ != 0) begin_timing();
  }
  ~NodeRun() {
    current = outer_;
    if (weight_ != 0) end_timing();
  }
  NodeRun(const NodeRun&) = delete;
  NodeRun& operator=(const NodeRun&) = delete;

 private:
  friend struct SampledNodeRun;

  static constinit thread_local NodeRun* current;

  void begin_timing();
  void end_timing();
  // The time of the clock at which this run would have begun without the downstream nodes, in nanoseconds.
  std::int64_t own_begin() const;

  NodeMeter& meter_;
  NodeRun* const outer_;
  const std::uint32_t weight_;
  NodeMeter::Clock::time_point begin_;
  std::uint64_t behind_ns_ = 0;
};

// Measures the elements of the node from now on, and returns its meter.
const NodeMeter& start_meter(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());
// Calls start_meter(), unless the node has a meter already or its function runs on workers, which measure it there.
void watch(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
