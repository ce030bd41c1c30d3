// Measures a node of a watched graph: the number of its elements, its run time, and its last errors.
//
// Reading the clock takes longer than a short function. So only the elements with a turn (outlet_meter.hpp) are
// timed, and each also counts for those that are not. The numbers of elements and errors are exact.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/outlet_meter.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock::detail {

class ElementObserver;
class Upstreams;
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
  // Counts the elements that the node pushes down.
  OutletMeter& outlet() { return *outlet_; }
  // Counts elements that have left the node in another way.
  void emitted(std::uint64_t elements) { add_alone(emitted_, elements); }
  std::uint64_t emitted_so_far() const { return emitted_.load(std::memory_order_relaxed) + outlet_->elements(); }
  // Returns whether the edge from that outlet to this inlet of the node is the direct edge of both. It becomes that if
  // neither has had one.
  bool accept_direct_edge(OutletMeter& from, Upstreams& inlet) PENSTOCK_REQUIRES(shape_mutex());
  void taken(std::uint64_t elements) { add_alone(taken_, elements); }
  void did_in_block(std::uint64_t elements) { add_alone(in_blocks_, elements); }
  void set_unwritten(std::uint64_t elements) { unwritten_.store(elements, std::memory_order_relaxed); }
  void failed(const std::exception_ptr& error, std::string origin = {});
  // Counts further elements that have failed with the last error.
  void add_failed(std::uint64_t elements) { add_alone(failed_, elements); }
  bool has_failed() const { return failed_ > 0; }
  void add_rowless() { add_alone(rowless_, 1); }
  void add_dropped(std::uint64_t elements) { dropped_.fetch_add(elements, std::memory_order_relaxed); }
  // Whether the last timed run took so long that timing each element costs next to nothing.
  bool has_run_long() const;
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

  void ran(std::uint64_t ns, MeterTurn turn);
  void add_runs(std::uint64_t ns, std::uint32_t runs);

  const std::shared_ptr<OutletMeter> outlet_ = std::make_shared<OutletMeter>();
  // The meter at the start of the node's direct edge, or null. It is never replaced, and may outlive its own node.
  std::atomic<const OutletMeter*> feeder_{nullptr};
  std::shared_ptr<const OutletMeter> owner_of_feeder_ PENSTOCK_GUARDED_BY(shape_mutex());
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
  std::atomic<std::uint64_t> last_ns_{0};
  // During a timed run: the time of the clock minus the node's run time. While a downstream node runs: the node's run
  // time, negated. Otherwise 0.
  std::atomic<std::int64_t> running_{0};
  const bool began_late_;
  mutable Mutex mutex_;
  std::deque<NodeError> errors_ PENSTOCK_GUARDED_BY(mutex_);
};

// Times one element in a node while this object exists, if the element has a turn. The time in downstream nodes does
// not count.
class NodeRun {
 public:
  // Stops the clock of the node that the thread is timing, if there is one, while this object exists.
  class Pause {
   public:
    Pause();
    ~Pause();
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;

   private:
    NodeRun* const run_;
  };

  NodeRun(NodeMeter& meter, MeterTurn turn) : meter_(meter), turn_(turn) {
    if (turn.weight != 0) begin();
  }
  ~NodeRun() {
    if (turn_.weight != 0) end();
  }
  NodeRun(const NodeRun&) = delete;
  NodeRun& operator=(const NodeRun&) = delete;

 private:
  // The run whose clock is going on this thread, or null.
  static constinit thread_local NodeRun* current;

  void begin();
  void end();
  void start_clock();
  void stop_clock();

  NodeMeter& meter_;
  const MeterTurn turn_;
  std::optional<Pause> of_outer_run_;
  std::int64_t started_ns_ = 0;  // the time of the clock at the last start_clock()
  std::int64_t own_ns_ = 0;      // the run time up to the last stop_clock()
};

// Measures the elements of the node from now on, and returns its meter.
const NodeMeter& start_meter(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());
// Calls start_meter(), unless the node has a meter already or its function runs on workers, which measure it there.
void watch(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
