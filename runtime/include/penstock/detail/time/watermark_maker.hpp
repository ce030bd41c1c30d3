// The part of event_time() that does not depend on the element type.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/shape_cache.hpp"
#include "penstock/detail/owned.hpp"
#include "penstock/detail/time/nanos.hpp"

namespace penstock::detail {

class BacklogWait;
class PartitionTimes;
struct ClockFacts;

// The watermark after an element with this time.
EventNanos watermark_after(EventNanos newest, const EventTimeOptions& options);

class WatermarkMaker : public NodeBase {
 public:
  // Throws Error for invalid options.
  WatermarkMaker(const NodeContext& context, const EventTimeOptions& options);
  ~WatermarkMaker() override;

  // Call it once, after the node was connected.
  void find_partitions();

  EventNanos on_watermark(EventNanos /*watermark*/, Delivery& /*delivery*/) override { return kUntimed; }
  void change_timing(Timing& timing) const override;
  void report(NodeReport& report) const override;
  void saves(SavedState& saved) override;
  void on_restored(Delivery& delivery) override;

  // These let a shard without input follow the others: see runtime/exchange/idle_watermark.hpp.
  bool is_behind(EventNanos other) const { return watermark() < other; }
  // Whether it has had no element for idle_after, in a run that began at `start`.
  bool is_silent(TimePoint start) const;
  void catch_up(EventNanos other, Delivery& delivery);

 protected:
  const EventTimeOptions& options() const { return options_; }
  EventNanos watermark() const { return watermark_.load(std::memory_order_relaxed); }
  // Throws Error if the time is too far ahead.
  void check(EventNanos time) {
    if (time > checked_until_) [[unlikely]]
      check_ahead(time);
  }
  // Call it after the element has been pushed.
  void passed(EventNanos time, Delivery& delivery) {
    if (time < watermark()) [[unlikely]]
      note_disorder(time, 0);
    if (time > newest_ || sees_all_.load(std::memory_order_acquire)) advance(time, delivery);
  }
  // For elements that have not moved the watermark yet. `among_them` is how far one was behind an earlier one of them.
  void note_disorder(EventNanos oldest, std::int64_t among_them);
  void ended();

 private:
  void check_ahead(EventNanos time);
  void advance(EventNanos time, Delivery& delivery);
  void pass_watermark(EventNanos newest, Delivery& delivery);
  void move_watermark(EventNanos newest, Delivery& delivery);
  void follow_inherited_time();
  void drop_saved_future(SavedState& saved);
  EventNanos wall_time() const;
  // These are in silence.cpp.
  struct Look;
  void note_age(EventNanos time);
  void count_time(bool was_held_up);
  void note_arrival(Delivery& delivery);
  void watch();
  void look_later();
  void note_stall(TimePoint now);
  void look_for_silence();
  void judge(const Look& look);
  EventNanos time_in_silence(EventNanos wall) const;
  void lead_silent_inputs();
  void follow(const Shared<NodeLife>& leader);

  const EventTimeOptions options_;
  const std::shared_ptr<ClockFacts> facts_;
  Owned<BacklogWait> backlog_;          // with any_order
  bool may_wait_ = options_.any_order;  // for a backlog

  // The newest time of all former shards. Without partitions, the watermark follows it when the present input was read.
  EventNanos inherited_ = kUntimed;
  std::atomic<bool> awaits_inherited_{false};
  Owned<BacklogWait> inherited_wait_;
  EventNanos followed_ = kUntimed;     // the time that the watermark follows
  std::atomic<bool> sees_all_{false};  // advance() also needs the elements that are not the newest
  EventNanos newest_ = kUntimed;
  EventNanos checked_until_ = kUntimed;
  std::atomic<EventNanos> watermark_{kUntimed};
  EventNanos before_end_ = kUntimed;
  Owned<PartitionTimes> own_partitions_;
  std::atomic<PartitionTimes*> partitions_{nullptr};  // elements may pass while it is set
  bool has_warned_ = false;
  bool has_warned_of_partitions_ = false;
  bool has_warned_of_age_ = false;

  // With idle_after:
  bool is_live_ = false;     // the newest element was recent when it arrived
  bool is_backlog_ = false;  // it was not, but the stream had been live before it was held up
  bool is_probing_ = false;
  bool is_held_up_ = false;  // a probe is in flight, or the last one has found a source behind
  bool is_watching_ = false;
  bool are_partitions_idle_ = false;
  std::optional<std::weak_ptr<void>> waiting_;  // the last emit(), if it had to wait
  std::optional<TimePoint> behind_since_;       // a source has had something to give at each look since then
  std::vector<Shared<NodeLife>> leaders_;       // before its first element: the other event_time() nodes of its joins
  ShapeWatch led_shape_;
  Duration held_up_for_{};  // since the last recent element
  TimePoint counted_until_;
  TimePoint last_arrival_;
  TimePoint silent_since_;
  TimePoint next_look_;
  TimePoint next_partition_check_;
  Loop::Timer timer_;

  OutletBase* outlet_ = nullptr;  // this node, from its first watermark on
};

}  // namespace penstock::detail
