// Counts the elements that leave a node of a watched graph, and chooses the few that are examined.
//
// Reading the clock takes longer than a short function, and a sample of an element takes longer still. So a fast stream
// gives only some of its elements a *turn*, in which the downstream nodes time them and take samples. All other
// elements are only counted.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

namespace penstock::detail {

// Adds to a counter that only one thread writes, which needs no locked instruction.
inline void add_alone(std::atomic<std::uint64_t>& counter, std::uint64_t value) {
  counter.store(counter.load(std::memory_order_relaxed) + value, std::memory_order_relaxed);
}

class Upstreams;

// Says how many elements an examined element stands for.
struct MeterTurn {
  // The number of elements since the previous turn, including this one. It is 0 for an element without a turn.
  std::uint32_t weight = 0;
  // A report has asked for this turn. The element may be the first after a pause, and so unlike the others.
  bool is_requested = false;
};

// The counter and the schedule of turns of one outlet. Each element has a turn while the stream is young or slow, or
// while a downstream node runs long. Otherwise the distance between turns grows to kLongestStride, and varies so that
// the turns do not keep step with a pattern in the data. The class is thread-safe, but its count may miss an element if
// several threads emit at the same time.
class OutletMeter : public std::enable_shared_from_this<OutletMeter> {
 public:
  static constexpr std::uint32_t kLongestStride = 199;

  std::uint64_t elements() const { return direct_elements() + other_.load(std::memory_order_relaxed); }
  // Whether the downstream nodes must keep each element intact, so that show_elements can show it if it fails.
  bool is_shown() const { return is_shown_.load(std::memory_order_relaxed); }

  // An outlet can have one *direct* edge, whose elements are counted only here. The meter of the node at its end adds
  // this number to its own. So the edge is never replaced by another one: see NodeMeter::accept_direct_edge().
  std::uint64_t direct_elements() const { return direct_.load(std::memory_order_relaxed); }
  [[gnu::always_inline]] Upstreams* direct_inlet() const { return direct_inlet_; }
  void set_direct_inlet(Upstreams& inlet) { direct_inlet_ = &inlet; }

  // Each element is counted by one of the next three functions. This one is for the direct edge. It refuses an element
  // that is shown, and all that count_untimed() refuses.
  [[gnu::always_inline]] bool count_direct() {
    const std::uint64_t before = direct_.load(std::memory_order_relaxed);
    if (before >= direct_until_.load(std::memory_order_relaxed)) return false;
    direct_.store(before + 1, std::memory_order_relaxed);
    return true;
  }
  // Refuses an element that needs the clock, because it has a turn or its sender is being timed.
  bool count_untimed(bool is_direct) {
    if (elements() >= untimed_until_.load(std::memory_order_relaxed)) return false;
    add_alone(is_direct ? direct_ : other_, 1);
    return true;
  }
  // Counts any element, but not as one of the direct edge. Returns its turn.
  MeterTurn count_any();

  // Plans the next turn after this one has ended. `has_run_long` says that a downstream node has taken long.
  void end_turn(MeterTurn turn, bool has_run_long, bool is_shown);
  // Gives each of the next elements a turn. Otherwise a fast stream that becomes slow would long have none.
  void request_turns(std::uint64_t count);
  // While the sender is being timed, each element must stop its clock, because downstream nodes do not count.
  void set_sender_timed(bool is_timed);

 private:
  void update_limits();

  std::atomic<std::uint64_t> direct_{0};
  std::atomic<std::uint64_t> direct_until_{0};  // a value of direct_elements()
  Upstreams* direct_inlet_ = nullptr;           // set once, before Downstreams::direct() returns this meter
  std::atomic<std::uint64_t> other_{0};
  // The next four members are values of elements().
  std::atomic<std::uint64_t> untimed_until_{0};
  std::atomic<std::uint64_t> before_next_turn_{0};  // request_turns() sets it to 0
  std::atomic<std::uint64_t> requested_until_{0};
  std::atomic<std::uint64_t> last_turn_{0};
  std::atomic<std::int64_t> last_turn_ns_{0};  // the time of the clock at the end of the last turn
  std::atomic<bool> is_shown_{false};
  std::atomic<bool> is_sender_timed_{false};
};

// Tells the profiler, while this object exists, that the thread runs nodes of the graph which has this meter. Each
// element of a watched graph needs one, because a profile may begin when a call has long been blocked.
class InWatchedGraph {
 public:
  [[gnu::always_inline]] explicit InWatchedGraph(const OutletMeter& meter) : outer_(current) { current = &meter; }
  [[gnu::always_inline]] ~InWatchedGraph() { current = outer_; }
  InWatchedGraph(const InWatchedGraph&) = delete;
  InWatchedGraph& operator=(const InWatchedGraph&) = delete;

  // The profiler reads this variable of other threads. It is null outside of nodes.
  // Programs may hide their symbols, but all their libraries must share it.
  [[gnu::visibility("default")]] static inline constinit thread_local const OutletMeter* current = nullptr;

 private:
  const OutletMeter* const outer_;
};

}  // namespace penstock::detail
