// The part of event_time() that does not depend on the element type.
#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/time/nanos.hpp"

namespace penstock::detail {

class PartitionTimes;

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

 protected:
  // Throws Error if the time is too far ahead.
  void check(EventNanos time) {
    if (time > checked_until_) [[unlikely]]
      check_ahead(time);
  }
  // Call it after the element has been pushed.
  void passed(EventNanos time, Delivery& delivery) {
    if (time > newest_ || sees_all_.load(std::memory_order_acquire)) advance(time, delivery);
  }
  void ended();

 private:
  void check_ahead(EventNanos time);
  void advance(EventNanos time, Delivery& delivery);
  void pass_watermark(EventNanos newest, Delivery& delivery);
  EventNanos wall_time() const;
  void note_arrival(Delivery& delivery);
  void look_later();
  void note_stall(TimePoint now);
  void look_for_silence();

  const EventTimeOptions options_;
  std::atomic<bool> sees_all_{false};  // advance() also needs the elements that are not the newest
  EventNanos newest_ = kUntimed;
  EventNanos checked_until_ = kUntimed;
  std::atomic<EventNanos> watermark_{kUntimed};
  EventNanos before_end_ = kUntimed;
  std::unique_ptr<PartitionTimes> own_partitions_;
  std::atomic<PartitionTimes*> partitions_{nullptr};  // elements may pass while it is set
  bool has_warned_ = false;
  bool has_warned_of_partitions_ = false;
  bool has_warned_of_age_ = false;

  // With idle_after:
  bool is_live_ = false;  // the newest element was recent when it arrived
  bool is_watching_ = false;
  bool are_partitions_idle_ = false;
  std::optional<std::weak_ptr<void>> waiting_;  // the last emit(), if it had to wait
  TimePoint last_arrival_;
  TimePoint silent_since_;
  TimePoint next_look_;
  TimePoint next_partition_check_;
  Loop::Timer timer_;
};

}  // namespace penstock::detail
