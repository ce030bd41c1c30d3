// Common parts of windows, joins and keyed_process(): checks, figures, late elements, and the handle of their results.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/detail/time/nanos.hpp"

namespace penstock {
namespace detail {

struct NamedDuration {
  const char* name;
  Duration value;
};
// Throws Error unless all elements of `upstream` have times, and its watermarks can hit the multiples of these durations.
void require_times(const char* kind, NodeBase& upstream, std::initializer_list<NamedDuration> durations = {});

// These throw Error.
[[noreturn]] void refuse_untimed(const NodeBase& node);
[[noreturn]] void refuse_more(const NodeBase& node, const char* what, const char* option, std::size_t limit);

inline EventNanos required_time(const NodeBase& node, const Delivery& delivery) {
  if (delivery.event_time() == kUntimed) [[unlikely]]
    refuse_untimed(node);
  return delivery.event_time();
}

// The node's thread writes them, and any thread reads them.
struct TimeFigures {
  // Returns false if it has not advanced.
  bool advance(EventNanos to) {
    if (to <= watermark()) return false;
    if (to != kEndOfTime) before_end_ = to;
    watermark_.store(to, std::memory_order_relaxed);
    return true;
  }
  EventNanos watermark() const { return watermark_.load(std::memory_order_relaxed); }
  std::size_t open() const { return open_.load(std::memory_order_relaxed); }
  void set_open(std::size_t open) { open_.store(open, std::memory_order_relaxed); }
  void report(NodeReport& report, std::uint64_t late) const;
  // The end of the stream is not saved, so that the next run can continue.
  void saves(SavedState& saved) {
    saved.watermark(before_end_);
    advance(before_end_);
  }

 private:
  std::atomic<EventNanos> watermark_{kUntimed};
  std::atomic<std::size_t> open_{0};
  EventNanos before_end_ = kUntimed;
};

void remove_times(Timing& timing);
void note_revisions(Timing& timing);

// The stream of late elements. It follows the results, so that it is part of the graph and ends with them.
template <class Result, class T>
class LateNode : public Operator<LateNode<Result, T>, Result, T> {
 public:
  explicit LateNode(const NodeContext& context) : Operator<LateNode, Result, T>(context, Stateless{"late"}) {}
  void receive(const Result& /*result*/, Delivery& /*delivery*/) noexcept {}
  EventNanos on_watermark(EventNanos /*watermark*/, Delivery& /*delivery*/) override { return kUntimed; }
  void change_timing(Timing& timing) const override { remove_times(timing); }
};

// Counts the late elements of one input. If they have no stream, it logs them, at most once in 10 s.
class LateElements {
 public:
  // `accessor` is the call that returns their stream.
  explicit LateElements(const char* accessor) : accessor_(accessor) {}

  std::uint64_t count() const { return count_.load(std::memory_order_relaxed); }
  // Logs the number that is not in the log yet.
  void finish(const NodeBase& owner);

  template <class T, class U>
  void take(const NodeBase& owner, U&& value, EventNanos watermark, Delivery& delivery) {
    const NodePtr node = note(owner, delivery.event_time(), watermark);
    if (!node) return;
    const WithTime none(delivery, kUntimed);
    dynamic_cast<Outlet<T>&>(*node).push_down(std::forward<U>(value), delivery);
  }

  // For elements that have stayed on a worker. `time` is that of one of them.
  void drop(const NodeBase& owner, std::uint64_t elements, EventNanos time, EventNanos watermark);
  // Whether something takes their stream. Thread-safe.
  bool are_wanted() const { return listener() != nullptr; }

  template <class T, class Result>
  Stream<T> stream(const Stream<Result>& results) {
    if (const NodePtr node = pin()) return results.handle(dynamic_cast<Outlet<T>&>(*node));
    auto& made = results.template attach<LateNode<Result, T>>();
    set(made);
    return results.handle(made);
  }

 private:
  // Returns the node of the stream, if something takes its elements.
  NodePtr note(const NodeBase& owner, EventNanos time, EventNanos watermark);
  NodePtr listener() const;
  NodePtr pin() const;
  void set(const NodeBase& node);

  const char* const accessor_;
  std::atomic<std::uint64_t> count_{0};
  std::uint64_t unlogged_ = 0;
  std::chrono::steady_clock::time_point next_line_;
  EventNanos last_time_ = kUntimed;
  EventNanos last_watermark_ = kUntimed;
  mutable Mutex mutex_;
  Shared<NodeLife> stream_ PENSTOCK_GUARDED_BY(mutex_);
};

// Nodes finish their changes before they push results, because a function downstream may emit into them again.
template <class Out>
class DueResults {
 public:
  void add(Out value, Stamp stamp) { all_.emplace_back(std::move(value), std::move(stamp)); }
  void push(Outlet<Out>& outlet, Delivery& delivery) {
    for (auto& [value, stamp] : all_) {
      const WithStamp own(delivery, std::move(stamp));
      outlet.push_down(std::move(value), delivery);
    }
  }

 private:
  std::vector<std::pair<Out, Stamp>> all_;
};

}  // namespace detail

// The results of a node for event time, with the streams of its late elements.
template <class Out, class Left, class Right = void>
class EventResults : public Stream<Out> {
 public:
  EventResults(const Stream<Out>& results, detail::LateElements* left, detail::LateElements* right = nullptr)
      : Stream<Out>(results), left_(left), right_(right) {}

  // Returns the elements that came too late. They have no event time.
  Stream<Left> late() const
    requires std::is_void_v<Right>
  {
    return late_of<Left>(left_);
  }
  // Returns the late elements of the left input of a join.
  Stream<Left> late_left() const
    requires(!std::is_void_v<Right>)
  {
    return late_of<Left>(left_);
  }
  // Returns the late elements of the right input of a join.
  auto late_right() const
    requires(!std::is_void_v<Right>)
  {
    return late_of<Right>(right_);
  }

  // Sets what happens to elements that fail: see failure.hpp. Returns the same stream.
  EventResults on_error(ErrorPolicy policy) const& { return this->with_policy(*this, std::move(policy)); }
  // The same for a variable. Returns a reference to it.
  EventResults& on_error(ErrorPolicy policy) & { return this->with_policy(*this, std::move(policy)); }
  // Sets the name of the node in errors, logs and pictures. Returns the same stream.
  EventResults named(std::string name) const& { return this->with_name(*this, std::move(name)); }
  // The same for a variable. Returns a reference to it.
  EventResults& named(std::string name) & { return this->with_name(*this, std::move(name)); }

 private:
  template <class T>
  Stream<T> late_of(detail::LateElements* late) const {
    const auto owner = this->pin();
    return late->stream<T, Out>(*this);
  }

  detail::LateElements* left_;
  detail::LateElements* right_;
};

}  // namespace penstock
