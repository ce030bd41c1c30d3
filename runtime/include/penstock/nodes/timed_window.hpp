// s.timed_window(interval, options): emits the elements of each `interval` as a vector (a tumbling window by time).
//
//   in   -1--2-3------4---|
//   out  ----------[1,2,3][4]|      timed_window(10)
//
// An element belongs to the window in which it arrives. Times inside the elements (event time) are not used, so no
// element is late.
//
// Windows end at multiples of the interval on the wall clock: windows of 10 s end at 12:00:00, 12:00:10 and so on. The
// first window is therefore shorter. Days begin at midnight UTC. If the system clock is changed, the current window
// ends as planned. The next one ends at a multiple of the interval again, after 0.5 to 1.5 intervals.
//
// The end of the stream emits the remaining elements. Each vector carries the tokens (token.hpp) of its elements.
// drain() waits for a window that has elements. When all streams downstream have ended, the node emits no more empty
// windows. If another stream is attached, they resume with the next element.
//
// Parameters:
// - interval: the length of a window. More than 0.
// - options.align: false counts the windows from the creation of the node instead of the wall clock. Intervals that do
//   not divide a day, such as 7 s, are always counted that way. Default: true.
// - options.emit_empty: false emits nothing if no element has arrived. An idle stream then needs no timer. Default:
//   true.
// - options.limit: emits a window early when it has this number of elements. The rest of its interval becomes another
//   window. The emit() that fills the window blocks until it has been delivered, and throws its errors. Default:
//   unlimited.
// - options.loop: the event loop of the graph. A second, different loop throws LoopError. Default: the graph's loop or,
//   if it has none, default_loop().
//
// Errors: throws Error if the interval or the limit is 0 or negative. The graph's error handler receives the
// exceptions of nodes downstream, and the next drain() throws the first one. They reach emit() only at the limit.
//
// Thread safety: any thread except the loop's own may call emit(). emit() blocks only while the previous window is
// being delivered, or at the limit.
//
// Example:
//
//   readings.timed_window(10s, {.emit_empty = false}).sink(write_batch);
#pragma once

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/batch.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/options.hpp"

#include <algorithm>
#include <optional>

namespace penstock {
namespace detail {

// Elements is the container of a window: AllElements or DistinctElements.
template <class T, class Elements = AllElements<T>>
class TimedWindowNode : public Operator<TimedWindowNode<T, Elements>, T, std::vector<T>> {
 public:
  TimedWindowNode(NodeContext context, Duration interval, const TimedWindowOptions& options, Elements window = {})
      : Operator<TimedWindowNode, T, std::vector<T>>(std::move(context), "timed_window", kWindowingNode),
        interval_(interval),
        limit_(options.limit ? options.limit->at_least(1, "timed_window(): limit") : 0),
        window_(std::move(window)),
        emit_empty_(options.emit_empty),
        aligned_(options.align && kDay % interval == Duration::zero()) {
    const TimePoint now = this->need_loop(options.loop).now();
    next_ = aligned_ ? now - interval_ : now;
  }

  void start() override {
    if (emit_empty_) this->loop()->post(this->while_alive(method<&TimedWindowNode::arm_if_needed>(this)));
  }

  void show_key(const Upstreams&, const void* element, ElementObserver& samples) const override {
    if constexpr (requires { window_.show_key(element, samples); }) window_.show_key(element, samples);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    const bool was_empty = window_.size() == 0;
    if (!window_.add(*this, std::forward<U>(value), delivery)) return;
    if (was_empty) backlog_.entered(this->graph());
    if (limit_ > 0 && window_.size() >= limit_) return send_now(delivery);
    windows_.wait_while_busy(delivery);
    if (!ended_ || backlog_.waiting_end() == nullptr) arm();
  }

  void mark_now(Mark mark, Delivery& delivery) override {
    if (mark.is_barrier()) return this->pass_down(mark, delivery);
    if (mark.is_end()) {
      if (std::exchange(armed_, false)) this->loop()->cancel(timer_);
      ended_ = true;
    }
    backlog_.pass(*this, mark, delivery);
    if (!windows_.busy()) send_before_end();
  }

  void saves(SavedState& saved) override {
    declare_runs_empty(saved);
    window_.saves(saved, *this);
    if (saved.is_loading()) restored_end_.emplace();
    saved.time(restored_end_ ? *restored_end_ : next_);
    saved.backlog(backlog_, window_.size() > 0 ? 1 : 0);
  }
  // A window that has ended in the meantime is emitted at once.
  void on_restored(Delivery&) override {
    if (std::exchange(armed_, false)) this->loop()->cancel(timer_);
    next_ = std::min(*std::exchange(restored_end_, std::nullopt), this->loop()->now() + interval_);
    backlog_.left(*this);
    if (window_.size() > 0 && next_ <= this->loop()->now()) emit_window();
    arm_if_needed();
  }
  std::size_t queued_elements() const override { return window_.size(); }

 private:
  static constexpr Duration kDay = std::chrono::hours{24};

  // Skips the windows that ended while the loop was blocked or the node was idle.
  void arm() {
    if (armed_) return;
    armed_ = true;
    const auto wall_time = this->loop()->wall_time().time_since_epoch();  // before now(), or the timer could be early
    const TimePoint now = this->loop()->now();
    if (next_ <= now)
      next_ = aligned_ ? aligned_end(now, wall_time) : next_ + interval_ * ((now - next_) / interval_ + 1);
    timer_ = this->loop()->call_at(next_, this->while_alive(method<&TimedWindowNode::tick>(this)));
  }

  // The next multiple of the interval on the wall clock. It is too close to the last end only if the clock was changed.
  TimePoint aligned_end(TimePoint now, Duration wall_time) const {
    const TimePoint end = now + interval_ - wall_time % interval_;
    return end < next_ + interval_ / 2 ? end + interval_ : end;
  }

  void tick() {
    armed_ = false;
    if (!windows_.busy() && (emit_empty_ || window_.size() > 0)) emit_window();
    arm_if_needed();
  }

  // After the end of the stream, only elements that come back in a cycle start a window.
  void arm_if_needed() {
    if (window_.size() > 0 || (emit_empty_ && !ended_ && this->downstreams().anybody_listens())) arm();
  }

  void emit_window() {
    if (window_.size() == 0) backlog_.entered(this->graph());
    Batch<T> window = take();
    if (window.elements.empty()) window.stamp.time = this->input_watermark();
    const bool delivered = windows_.deliver(
        *this, std::move(window.stamp), [&](Delivery& d) { this->push_down(std::move(window.elements), d); },
        method<&TimedWindowNode::delivered_now>(this));
    if (delivered) delivered_now();
  }

  void delivered_now() {
    send_before_end();
    left();
  }

  // The end of the stream does not wait for the timer.
  void send_before_end() {
    Delivery* const end = backlog_.waiting_end();
    if (end != nullptr && window_.size() > 0) send_now(*end);
  }

  void send_now(Delivery& delivery) {
    {
      Batch<T> window = take();
      const WithStamp all(delivery, std::move(window.stamp));
      this->push_down(std::move(window.elements), delivery);
    }
    left();
  }

  // Moving an element may throw.
  Batch<T> take() {
    try {
      return window_.take();
    } catch (...) {
      if (window_.size() == 0) left();
      throw;
    }
  }

  void left() {
    backlog_.left(*this);
    if (ended_) arm_if_needed();
  }

  const Duration interval_;
  const std::size_t limit_;                // 0: unlimited
  TimePoint next_{};                       // the end of the current window or, between windows, of the last one
  std::optional<TimePoint> restored_end_;  // until on_restored()
  Loop::Timer timer_;
  Elements window_;
  Backlog backlog_{Backlog::End::kInTurn};  // counts windows
  [[no_unique_address]] OneByOne windows_;  // the members below use its padding
  const bool emit_empty_;
  const bool aligned_;  // windows end at multiples of the interval on the wall clock
  bool armed_ = false;
  bool ended_ = false;
};

}  // namespace detail

template <class T>
Stream<std::vector<T>> Stream<T>::timed_window(Interval interval) const {
  return timed_window(interval, TimedWindowOptions{});
}

template <class T>
Stream<std::vector<T>> Stream<T>::timed_window(Interval interval, TimedWindowOptions options) const {
  return handle(attach<detail::TimedWindowNode<T>>(interval.positive("timed_window(): the interval"), options));
}

}  // namespace penstock
